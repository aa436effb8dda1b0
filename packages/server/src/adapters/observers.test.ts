import type { LogFields, LogLevel } from '@flotilla/ports';
import { logSinkContract } from '@flotilla/ports/contract';
import { PinoSink } from './pino-sink.ts';

logSinkContract('PinoSink', () => {
  const lines: string[] = [];
  const sink = new PinoSink({
    level: 'debug',
    storeId: 's1',
    write: (bytes) => {
      lines.push(Buffer.from(bytes).toString());
      return bytes.length;
    },
  });
  return {
    sink,
    read: () =>
      lines.map((line) => {
        const { level, event, time, store, ...fields } = JSON.parse(line) as LogFields & {
          level: LogLevel;
          event: string;
        };
        return { level, event, fields };
      }),
  };
});
