import type { Config } from '@react-router/dev/config';

export default {
  buildDirectory: 'dist/web',
  routeDiscovery: { mode: 'initial' },
  future: { v8_viteEnvironmentApi: true },
} satisfies Config;
