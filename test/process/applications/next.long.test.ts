import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { outputOf } from '../../support/process/application.ts';
import { freePorts } from '../../support/process/resources.ts';
import { applicationWith, CLIENTS, USE, USE_RESULT } from './fixture.ts';

const application = applicationWith('next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1');
const NEXT = 'node_modules/next/dist/bin/next';

test.each(['--turbopack', '--webpack'])(
  'a production build of Next.js with %s serves both clients',
  async (flag) => {
    const app = application();
    for (const [at, client] of CLIENTS.entries()) {
      mkdirSync(join(app.directory, `app/${at}`), { recursive: true });
      app.write(
        `app/${at}/route.js`,
        `import * as client from '${client}';
      ${USE}
      export async function GET() { return new Response(await use(client)); }`,
      );
    }
    await outputOf(app.start(process.execPath, [NEXT, 'build', flag]));
    const port = await freePorts(1);
    const server = app.start(process.execPath, [NEXT, 'start', '--hostname=127.0.0.1', `--port=${port}`]);
    await server.line(/Ready/);
    for (const [at, client] of CLIENTS.entries()) {
      const text = await (await fetch(`http://127.0.0.1:${port}/${at}`)).text();
      expect(text, [client, ...server.err].join('\n')).toBe(USE_RESULT);
    }
    await server.stop();
  },
);
