# A Varve node. Build from the repository root: docker build -f deploy/Dockerfile -t varve .
# Configure it with VARVE_… variables (docs/operations.md). Data is stored in /data.

# Any image with Node 26. It also needs npm if the build installs the dependencies.
ARG NODE_IMAGE=node:26-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /opt/varve
COPY . .
# .dockerignore excludes node_modules. A custom context may supply one built for this platform.
RUN [ -d node_modules ] || npx -y "$(node -p 'require("./package.json").packageManager')" install --frozen-lockfile
RUN node scripts/image.ts /image

FROM ${NODE_IMAGE}
LABEL org.opencontainers.image.title="Varve" \
      org.opencontainers.image.description="A node of a distributed append-only log" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /image /
RUN mkdir /data && chown 1000:1000 /data
# To expose metrics and health checks, set VARVE_HTTP_LISTENER.
ENV VARVE_DATA_DIR=/data \
    VARVE_HTTP_LISTENER=127.0.0.1:9644 \
    UV_THREADPOOL_SIZE=8 \
    MALLOC_ARENA_MAX=2 \
    NODE_COMPILE_CACHE=/opt/varve/node_modules/.cache/varve-bundle/image/compiled
VOLUME /data
USER 1000:1000
EXPOSE 7070 7071 8080 9092 9644
STOPSIGNAL SIGTERM
# The probe stays on loopback and sends no secret. It skips verification, because the certificate
# need not name 127.0.0.1.
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s --retries=3 \
  CMD ["node", "-e", "require(process.env.VARVE_TLS_CERT_FILE ? 'https' : 'http').get({ host: '127.0.0.1', port: process.env.VARVE_HTTP_LISTENER.split(':').at(-1), path: '/readyz', rejectUnauthorized: false }, ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1)).on('error', () => process.exit(1))"]
ENTRYPOINT ["varve"]
CMD ["server"]
