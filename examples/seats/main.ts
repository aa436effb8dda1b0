// Starts the three nodes of the seat booking service, each in its own process.
//
//   node main.ts [--port 8501] [--data .seats]
import { fork } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { parseArgs } from 'node:util';

const { values } = parseArgs({
  options: { port: { type: 'string', default: '8501' }, data: { type: 'string', default: '.seats' } },
});
const ids = ['a', 'b', 'c'];
// The nodes serve HTTP on the first three ports, and talk to each other on the next three.
const firstPort = Number(values.port);
const peers = ids.map((id, at) => `${id}=127.0.0.1:${firstPort + ids.length + at}`).join(',');
const server = new URL(`server${extname(import.meta.url)}`, import.meta.url);
// Once the cluster exists, nodes that have lost their data must not found another.
const foundedFile = join(values.data, 'founded');

const children = ids.map((id, at) => {
  const args = [
    `--id=${id}`,
    `--port=${firstPort + at}`,
    `--data=${join(values.data, id)}`,
    `--peers=${peers}`,
    ...(existsSync(foundedFile) ? [] : ['--new-cluster']),
  ];
  const child = fork(server, args).on('exit', (code) => {
    if (code !== 0) process.exitCode = 1;
  });
  child.once('message', () => {
    writeFileSync(foundedFile, '');
    console.log(`${id} is ready`);
  });
  console.log(`${id} is process ${child.pid}`);
  return child;
});

for (const signal of ['SIGINT', 'SIGTERM']) {
  process.on(signal, () => {
    for (const child of children) child.kill();
  });
}
