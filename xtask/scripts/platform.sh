# platform.sh [PLATFORM]: what `build` and `dist` know about a platform, by default that of this machine.
# The names are those that krew and container images use.
# shellcheck shell=bash disable=SC2034

fail() {
    echo "error: $*" >&2
    exit 1
}

host_system() {
    case $(uname -s) in
        Linux) echo linux ;;
        Darwin) echo darwin ;;
        *) echo windows ;;
    esac
}

host_platform() {
    case $(uname -m) in
        aarch64 | arm64) echo "$(host_system)-arm64" ;;
        *) echo "$(host_system)-amd64" ;;
    esac
}

# In seconds since 1970. Without a repository, it is the time of a file, which `git archive` sets to that of the commit.
commit_time() {
    git --git-dir=.git log -1 --format=%ct 2> /dev/null || stat --format=%Y Cargo.toml
}

program_of() {
    if [[ $1 == gc-cli ]]; then echo kubectl-gc; else echo "$1"; fi
}

# Prints one line of advice for each tool that the build of the platform lacks.
missing_for_build() {
    [[ $system != linux ]] || command -v cargo-zigbuild > /dev/null ||
        echo "run: pip install cargo-zigbuild==0.25.1 ziglang==0.17.1"
    [[ -d $(rustc --print target-libdir --target "$target") ]] || echo "run: rustup target add $target"
}

platform=${1:-$(host_platform)}
system=${platform%-*}
packages=(gc-cli gc-daemon)
suffix=
# `format` is a pattern for the output of file(1).
case $platform in
    linux-amd64) target=x86_64-unknown-linux-musl format='ELF*x86-64*static*, stripped' ;;
    linux-arm64) target=aarch64-unknown-linux-musl format='ELF*aarch64*static*, stripped' ;;
    darwin-amd64) target=x86_64-apple-darwin format='Mach-O*x86_64' ;;
    darwin-arm64) target=aarch64-apple-darwin format='Mach-O*arm64' ;;
    windows-amd64) target=x86_64-pc-windows-msvc format='PE32+*x86-64' packages=(gc-cli) suffix=.exe ;;
    *) fail "unknown platform $platform; choose linux-amd64, linux-arm64, darwin-amd64, darwin-arm64 or windows-amd64" ;;
esac
selection=(--quiet --locked --target "$target" "${packages[@]/#/--package=}")
programs=target/programs/$platform
