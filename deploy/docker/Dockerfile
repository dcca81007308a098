# Builds Tandem from source. In the repository root, run:
#   docker build --file deploy/docker/Dockerfile --tag tandem .

FROM docker.io/library/swift:6.3-bookworm AS tools
WORKDIR /src
COPY deploy/lib.sh deploy/
# This replaces the base image's libcurl4-openssl-dev, which the scripts would refuse to do.
RUN apt-get update && apt-get install --yes --no-install-recommends libcurl4-gnutls-dev
RUN bash -c 'source deploy/lib.sh && need_packages "${build_packages[@]}"'

# Only try.yaml uses this stage. It has the unoptimized build of deploy/run, which needs the toolchain's libraries.
FROM tools AS trial
LABEL org.opencontainers.image.description="Tandem for a trial; not optimized"
COPY . .
RUN --mount=type=cache,id=tandem-trial,target=/src/.build-run,sharing=locked \
    echo 'This build is not optimized. To measure speed, use compose.yaml.' && \
    bash -c 'source deploy/lib.sh && use_exact_dependencies && \
        swift build "${build_settings[@]}" "${quick_settings[@]}" --scratch-path .build-run --product tandem' && \
    install .build-run/release/tandem /usr/bin/ && install -d -o 10001 -g 10001 -m 750 /var/lib/tandem
USER 10001:10001
WORKDIR /var/lib/tandem
ENV TANDEM_DATA=/var/lib/tandem/data
ENTRYPOINT ["tandem"]

FROM tools AS build
RUN bash -c 'source deploy/lib.sh && need_packages "${packaging_packages[@]}"'
COPY . .
# The version of the packages. By default, deploy/package chooses one.
ARG VERSION
# Profile-guided optimization would double the time of a first build. deploy/release clears this option.
ARG OPTIONS=--no-training
RUN --mount=type=cache,id=tandem,target=/src/.build-package,sharing=locked \
    deploy/package --only server --output /dist --version "${VERSION:-}" $OPTIONS

# Only deploy/release uses this stage. With micromamba, deploy/package also makes the archive.
FROM build AS release
COPY --from=docker.io/mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
ARG VERSION
RUN --mount=type=cache,id=tandem,target=/src/.build-package,sharing=locked \
    deploy/package --only server --output /dist --version "${VERSION:-}" && ls /dist/tandem_*.tar.gz

FROM docker.io/library/debian:12-slim
LABEL org.opencontainers.image.title="Tandem" \
      org.opencontainers.image.description="Fault-tolerant messaging server with an HTTP/JSON API" \
      org.opencontainers.image.licenses="Apache-2.0"
# Not a bind mount: buildah's layer cache ignores mounted files, and would keep the previous program.
COPY --from=build /dist/tandem*.deb /tmp/
# The slim image would discard the licenses in /usr/share/doc. New volumes inherit the owner of their mount point.
RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        -o 'DPkg::Options::=--path-include=/usr/share/doc/tandem*/*' ca-certificates curl /tmp/tandem*.deb && \
    apt-get clean && rm -rf /var/lib/apt/lists/* /tmp/tandem*.deb && \
    groupmod --gid 10001 tandem && usermod --uid 10001 tandem && \
    install -d -o tandem -g tandem -m 750 /var/lib/tandem /etc/tandem
# Kubernetes can enforce runAsNonRoot only for a numeric user.
USER 10001:10001
WORKDIR /var/lib/tandem
# A subdirectory, because the root of a volume can belong to another user and contain lost+found.
ENV TANDEM_DATA=/var/lib/tandem/data TANDEM_LISTEN=0.0.0.0:12345
VOLUME /var/lib/tandem
EXPOSE 12345
ENTRYPOINT ["tandem"]
CMD ["serve"]
