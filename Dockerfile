# Builds the image of scripts/release from source, for the architecture of the builder:
#
#   docker build -t quorate:VERSION .
FROM docker.io/library/swift:6.3.1-bookworm AS build
WORKDIR /src
COPY . .
# The build directory is cached, so that an edit of the sources does not compile the dependencies again.
RUN --mount=type=cache,id=quorate-build,target=/src/.build,sharing=locked scripts/release --rootfs /image

# The same configuration as in scripts/packaging/package: change both. The image has the user quorate (65532), which the Kubernetes
# manifests and `docker run --user quorate` select.
FROM scratch
COPY --from=build /image/ /
ENV PATH=/usr/bin
WORKDIR /
EXPOSE 7303
ENTRYPOINT ["/usr/bin/quorate"]
CMD ["--help"]
