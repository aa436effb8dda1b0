import { expect, onTestFinished, test, vi } from 'vitest';
import type { Session } from '../server/session.ts';
import type { Args } from './command.ts';
import { serverCommands } from './server.ts';

test('INFO omits used_memory while the process has no free descriptor', () => {
  const rss = vi.spyOn(process.memoryUsage, 'rss');
  onTestFinished(() => rss.mockRestore());
  rss.mockReturnValueOnce(100).mockImplementationOnce(() => {
    throw new Error('EMFILE: too many open files, uv_resident_set_memory');
  });
  const session = {
    shared: { certificateExpiresAtMs: () => 0, budget: {}, values: {}, totals: {} },
  } as Session;
  const { info } = serverCommands;
  const memory = () => info && 'run' in info && info.run(session, ['memory'] as unknown as Args);
  expect(memory()).toMatchObject({ text: expect.stringMatching(/^# Memory\r\nused_memory:100\r\n/) });
  expect(memory()).toMatchObject({ text: expect.stringMatching(/^# Memory\r\nmem_clients_normal:/) });
});
