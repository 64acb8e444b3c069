# Builds gc-daemon from source, into an image that contains only the static program and its license.
# docs/install.md#the-image has the commands. The image of a release comes from deploy/Dockerfile.

# The compiler runs natively and cross-compiles for `--platform`, so the build needs no emulator.
FROM --platform=$BUILDPLATFORM docker.io/library/rust:1.100-slim-bookworm AS build
ARG BUILDARCH
ARG TARGETARCH
RUN set -e; \
    case "$TARGETARCH" in \
        amd64) echo x86_64 > /cpu ;; \
        arm64) echo aarch64 > /cpu ;; \
        *) echo "error: cannot build for '$TARGETARCH'; use --platform linux/amd64 or linux/arm64" >&2; exit 1 ;; \
    esac; \
    if [ "$TARGETARCH" != "$BUILDARCH" ]; then \
        apt-get update; \
        apt-get install -y --no-install-recommends "gcc-$(tr _ - < /cpu)-linux-gnu" "libc6-dev-$TARGETARCH-cross"; \
        rustup target add "$(cat /cpu)-unknown-linux-gnu"; \
    fi

WORKDIR /source
COPY . .
# The context has no repository. For --version, pass --build-arg GC_COMMIT=$(git rev-parse HEAD).
ARG GC_COMMIT
RUN set -e; \
    target="$(cat /cpu)-unknown-linux-gnu"; \
    export TARGET_CC="$(cat /cpu)-linux-gnu-gcc"; \
    export RUSTFLAGS="-C target-feature=+crt-static -C linker=$TARGET_CC"; \
    cargo build --locked --profile dist --package gc-daemon --target "$target"; \
    mv "target/$target/dist/gc-daemon" /gc-daemon; \
    rm -r target

FROM scratch
COPY --from=build /gc-daemon /source/LICENSE /
USER 65532:65532
ENTRYPOINT ["/gc-daemon"]
