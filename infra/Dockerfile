# The command `conclave` as an image: docker build -f infra/Dockerfile -t conclave .
# A mounted module (--module /handlers/handlers.mjs) can import no package. examples/billing has the image of an application.

FROM node:26-trixie-slim AS build
WORKDIR /conclave
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY tsconfig.json rolldown.config.ts vite.config.ts ./
COPY infra/bundled-packages.ts infra/bundled-packages.ts
COPY infra/lean.ts infra/lean.ts
COPY infra/lazy-modules.ts infra/lazy-modules.ts
COPY infra/scripts/build.mjs infra/scripts/build.mjs
COPY actors actors
COPY src src
RUN node infra/scripts/build.mjs library console
# Leaves only the package's declared dependencies.
RUN npm ci --ignore-scripts --omit=dev --omit=optional

FROM node:26-trixie-slim
# Reaps orphaned processes of an agent's programs, and forwards signals.
RUN apt-get update \
 && apt-get install --yes --no-install-recommends tini \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /conclave
COPY --from=build /conclave/package.json ./
COPY --from=build /conclave/node_modules node_modules
COPY --from=build /conclave/dist/console dist/console
COPY --from=build /conclave/dist/lib dist/lib
COPY --from=build /conclave/dist/sbom dist/sbom
RUN ln -s /conclave/dist/lib/command.cjs /usr/local/bin/conclave
# A new volume takes its owner from the folder on which it is mounted.
RUN install -d -o node -g node -m 700 /backups
ENV NODE_ENV=production
USER node
# On SIGTERM the agent leaves the fleet gracefully: allow the container 30 s.
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/tini", "--", "conclave"]
CMD ["help"]
