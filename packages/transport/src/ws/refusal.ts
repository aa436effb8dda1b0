import type { IncomingMessage } from 'node:http';

/** The HTTP error response to a rejected WebSocket upgrade. */
export interface Refusal {
  readonly status: number;
  /** One human-readable line: what failed and what to do. */
  readonly text: string;
}

/** Refusal codes by HTTP status. Other statuses yield only a reason text. */
const codes: Readonly<Record<number, string>> = {
  401: 'unauthenticated',
  403: 'forbidden',
  429: 'too-many-attempts',
};

const TEXT_CHARACTERS_MAX = 300;

/** Reads a bounded prefix of the response to a rejected upgrade, and calls `done` once. */
export function readRefusal(
  response: IncomingMessage,
  done: (refusal: string | undefined, reason: string) => void,
): void {
  const status = response.statusCode ?? 0;
  let text = '';
  let finished = false;
  const finish = (): void => {
    if (finished) return;
    finished = true;
    done(codes[status], `refused with ${status}${text === '' ? '' : `: ${text.trim()}`}`);
  };
  response.setEncoding('utf8');
  response.on('data', (part: string) => {
    text = (text + part).slice(0, TEXT_CHARACTERS_MAX);
    if (text.length === TEXT_CHARACTERS_MAX) finish();
  });
  for (const end of ['end', 'error', 'close']) response.on(end, finish);
}
