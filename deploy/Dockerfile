# An image that contains only the statically linked program, its licenses and its SBOM:
#
#   cargo xtask dist linux-amd64
#   docker build -f deploy/Dockerfile -t REGISTRY/gc-daemon:VERSION target/dist
#
# For ARM, build linux-arm64, and use `docker buildx build --platform=linux/arm64`.
FROM scratch
# Only BuildKit sets this argument by itself.
ARG TARGETARCH
ADD gc-daemon-linux-${TARGETARCH:-amd64}.tar.gz /
USER 65532:65532
ENTRYPOINT ["/gc-daemon"]
