import { parentPort } from 'node:worker_threads';
import { InvalidArgumentError } from '@flotilla/client';
import type { Route } from '../routes/route.ts';
import { routes } from '../routes/table.ts';
import { type ParseJob, type ParseResult, parseBody } from './parse-body.ts';

/** The thread that parses large bodies. */

function resultOf({ path, body: { buffer, byteOffset, length } }: ParseJob): ParseResult {
  try {
    return { request: parseBody(routes.get(path) as Route, Buffer.from(buffer, byteOffset, length)) };
  } catch (error) {
    if (error instanceof InvalidArgumentError) return { problem: error.message };
    throw error;
  }
}

parentPort?.on('message', (job: ParseJob) => parentPort?.postMessage(resultOf(job)));
