# Three nodes of the key-value store on one machine, in containers. See docs/guides/production.md.
# Start them with: docker compose -f examples/compose.yaml up -d
# Other containers connect to rxraft:7101.
x-node: &node
  build: ..
  command: node --discover rxraft --expect 3 --listen 0.0.0.0:7101 --data /data/rxraft --insecure
  restart: unless-stopped

services:
  rxraft-0:
    <<: *node
    hostname: rxraft-0
    networks: { default: { aliases: [rxraft-0.rxraft, rxraft] } }
    volumes: ['data-0:/data']
  rxraft-1:
    <<: *node
    hostname: rxraft-1
    networks: { default: { aliases: [rxraft-1.rxraft, rxraft] } }
    volumes: ['data-1:/data']
  rxraft-2:
    <<: *node
    hostname: rxraft-2
    networks: { default: { aliases: [rxraft-2.rxraft, rxraft] } }
    volumes: ['data-2:/data']

volumes: { data-0: {}, data-1: {}, data-2: {} }
