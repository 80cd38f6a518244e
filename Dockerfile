# Builds this checkout: docker build -t rxraft:local .
FROM node:24-slim AS build
WORKDIR /source
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm run build && npm prune --omit=dev --ignore-scripts

FROM node:24-slim
COPY --from=build /source/package.json /source/LICENSE /opt/rxraft/
COPY --from=build /source/node_modules /opt/rxraft/node_modules
COPY --from=build /source/dist /opt/rxraft/dist
RUN ln -s /opt/rxraft/dist/adapters/cli/main.js /usr/local/bin/rxraft
EXPOSE 7101
ENTRYPOINT ["node", "--heap-growing-percent=400", "/usr/local/bin/rxraft"]
