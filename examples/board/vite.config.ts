import { reactRouter } from '@react-router/dev/vite';
import { defineConfig } from 'vite';

export default defineConfig({
  plugins: [reactRouter()],
  logLevel: 'warn',
  cacheDir: 'dist/cache',
  define: { SERVERS: process.env['SERVERS'] ?? '[]' },
  // React Router sets this only if `dependencies` has its server. Node needs it to load rxjs.
  ssr: { resolve: { externalConditions: ['node'] } },
  // Otherwise, vite finds them during the first visit, and reloads that page.
  optimizeDeps: { include: ['rxjs', 'better-auth/client'] },
});
