# The application, its dependencies and the command `conclave`. Agents, HTTP servers and jobs all run this image.
FROM node:26-trixie-slim
# Reaps orphaned processes, and forwards signals.
RUN apt-get update \
 && apt-get install --yes --no-install-recommends tini \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /app
# `npm install ./conclave-*.tgz` has put Conclave's archive into both JSON files.
COPY package.json package-lock.json conclave-*.tgz ./
RUN npm ci --omit=dev --no-audit
COPY src src
ENV NODE_ENV=production
ENV PATH=/app/node_modules/.bin:$PATH
USER 1000:1000
ENTRYPOINT ["/usr/bin/tini", "--", "conclave"]
CMD ["help"]
