# In a checkout, or in the directory of the package: docker build -f deploy/Dockerfile -t flotilla:0.9.0 .
FROM node:26-trixie-slim AS build
ARG TARGETARCH
WORKDIR /source
COPY . .
# A checkout must first build the package. The image's user must be able to read files that were created with any umask.
RUN set -- /image ${TARGETARCH:+--arch=$TARGETARCH} \
  && if [ -d packages ]; then npm run image -- "$@"; else node dist/bundle/esm/assemble-image.js "$@"; fi \
  && chmod -R u=rwX,go=rX /image

# A separate stage, because a release runs the first one on another architecture.
FROM node:26-trixie-slim AS libraries

# Provides libc without a shell or package manager. Node.js comes from the build stage.
FROM gcr.io/distroless/cc-debian13:nonroot
# Node.js needs libatomic, which the base lacks.
COPY --from=libraries /usr/lib/*-linux-gnu/libatomic.so.1* /usr/lib/
COPY --from=build /image /
USER 65532:65532
# Makes glibc return large freed blocks to the system.
ENV MALLOC_MMAP_THRESHOLD_=131072 MALLOC_TRIM_THRESHOLD_=16777216
EXPOSE 7401
ENTRYPOINT ["/usr/local/bin/node", "/app/dist/main.js"]
# For container engines without their own probes. Kubernetes ignores it. It checks a store without TLS, or else a
# gateway's port for Redis or HTTP. Replace it if you use other ports.
HEALTHCHECK --start-period=60s CMD ["/usr/local/bin/node", "--eval", "fetch('http://127.0.0.1:7401/livez').then(({ ok }) => ok, () => Promise.any([6379, 7400].map((port) => events.once(net.connect(port, '127.0.0.1'), 'connect')))).then((ok) => process.exit(ok ? 0 : 1))"]
