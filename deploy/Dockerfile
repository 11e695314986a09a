# A Varve node. Build from the repository root: docker build -f deploy/Dockerfile -t varve .
# Configure it with VARVE_… variables or a file (docs/operations.md). Data is stored in /data by default.
# VARVE_BROKERS=auto runs as many brokers as the container's limits allow (docs/multi-core.md).

# The version of Node that the tests run on, since a node uses parts of it that can change in any release
# (docs/internals/node-internals.md). Any image with Node 26 can replace it.
# It also needs npm if the build installs the dependencies.
ARG NODE_IMAGE=node:26.15.1-slim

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
# To expose metrics and health checks, set http.listener. No setting's own variable is set here,
# because it would override a config file.
ENV VARVE_DEFAULT_DATA_DIR=/data \
    VARVE_SERVER_READY_URL_FILE=/dev/shm/varve-ready-url \
    UV_THREADPOOL_SIZE=8 \
    MALLOC_ARENA_MAX=2 \
    NODE_COMPILE_CACHE=/opt/varve/node_modules/.cache/varve-bundle/image/compiled
VOLUME /data
USER 1000:1000
EXPOSE 1883 4222 5555 6379 7070 7071 8080 9092 9644
STOPSIGNAL SIGTERM
# The probe requests the URL that the node wrote, or else the one that the variables imply. It sends
# no secret, and skips verification because the certificate need not name that address.
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s --retries=3 \
  CMD ["node", "-e", "const { env } = process, file = env.VARVE_SERVER_READY_URL_FILE; const url = fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trim() : (env.VARVE_TLS_CERT_FILE ? 'https' : 'http') + '://127.0.0.1:' + (env.VARVE_HTTP_LISTENER ?? '9644').split(':').at(-1) + '/readyz'; require(url.split(':')[0]).get(url, { rejectUnauthorized: false }, ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1)).on('error', () => process.exit(1))"]
ENTRYPOINT ["varve"]
CMD ["server"]
