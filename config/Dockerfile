# The image of consens, a stand-in for etcd's image, or the static program. In the root of the source tree:
#
#   docker build -f config/Dockerfile -t consens .
#   DOCKER_BUILDKIT=1 docker build -f config/Dockerfile --target etcd .
#   docker build -f config/Dockerfile --target static --output build/dist .

# The official image of GCC 16, which is Debian 13.
FROM gcc:16 AS sources
WORKDIR /consens
COPY config/deps.sh config/deps.sh
COPY config/scripts/deps config/scripts/deps
RUN config/deps.sh run image
COPY Makefile LICENSE ./
COPY config config
COPY include include
COPY src src
COPY tests/tests.mk tests/tests.mk
#
FROM sources AS build
RUN make -j"$(nproc)" program && config/image.sh build/consens /image
#
# BuildKit runs the next two stages only for --target etcd and --target static. The classic builder runs every stage. It
# sets no TARGETARCH, and so downloads and compiles nothing in them.
FROM sources AS etcdctl
ARG TARGETARCH
RUN mkdir /tools && if [ -n "$TARGETARCH" ]; then apt-get update && config/image-etcd.sh /tools; fi
#
FROM sources AS dist
ARG TARGETARCH
COPY tests/interop/vectors.json tests/interop/vectors.json
RUN mkdir /static && if [ -n "$TARGETARCH" ]; then make dist ARCHES="$TARGETARCH" && \
    cp build/dist/* build/static/*/consens-*/bin/consens /static; fi
#
FROM scratch AS static
COPY --from=dist /static /

# With --target etcd: a stand-in for etcd's image. Like that, it runs as root, and relative paths begin in /var/lib/etcd.
FROM scratch AS etcd
COPY --from=build /image /
COPY --from=etcdctl /tools /
ENV PATH=/usr/local/bin:/usr/bin
WORKDIR /var/lib/etcd
EXPOSE 2379 2380
CMD ["etcd"]

FROM scratch
COPY --from=build /image /
LABEL org.opencontainers.image.title="consens" \
      org.opencontainers.image.description="A replicated key-value and coordination store" \
      org.opencontainers.image.licenses="EPL-2.0"
ENV PATH=/usr/bin CONSENS_DATA=/data CONSENS_HTTP=[::]:3000
# Group 0 may write the volumes, so any other user ID works too.
USER 65532:0
VOLUME ["/data"]
# HTTP, peers, the client protocol, and etcd's API if CONSENS_ETCD turns it on.
EXPOSE 3000 13000 23000 2379
HEALTHCHECK --interval=5s --timeout=10s --start-period=1m CMD ["consens", "ready"]
ENTRYPOINT ["consens"]
CMD ["server"]
