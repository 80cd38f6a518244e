# Builds this checkout: docker build -t rxraft:local .
FROM node:26-slim AS build
WORKDIR /source
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm pack && npm install --global --prefix /installed ./rxraft-*.tgz

FROM node:26-slim
COPY --from=build /installed /usr/local
EXPOSE 7101
ENTRYPOINT ["node", "--heap-growing-percent=400", "/usr/local/bin/rxraft"]
