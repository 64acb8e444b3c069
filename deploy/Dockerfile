# The image of a release. It contains only the archive of gc-daemon, whose one program is statically linked.
# Its context is target/dist, which `cargo xtask dist` writes. To build from source, use ../Dockerfile.
FROM scratch
# Only BuildKit sets this argument by itself.
ARG TARGETARCH
ADD gc-daemon-linux-${TARGETARCH:-amd64}.tar.gz /
USER 65532:65532
ENTRYPOINT ["/gc-daemon"]
