import { join } from 'node:path';

export function tablePath(directory: string, number: number): string {
  return join(directory, `${String(number).padStart(10, '0')}.table`);
}
