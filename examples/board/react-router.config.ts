import type { Config } from '@react-router/dev/config';

export default {
  buildDirectory: 'dist/web',
  future: { v8_viteEnvironmentApi: true },
} satisfies Config;
