import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { descriptorSetting } from '../launch.ts';

/** Determined at the start, because that needs a descriptor. */
export const DESCRIPTOR_SETTING: string = descriptorSetting();

export const DESCRIPTOR_ADVICE: string = `The store has no free file descriptor: raise ${DESCRIPTOR_SETTING} or the system's fs.file-max, and restart it`;

export function isDescriptorShortage(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  return code === 'EMFILE' || code === 'ENFILE';
}

/** Completes the reason for an exit. A commit that waits for a descriptor looks like a disk that hangs. */
export function withDescriptorAdvice(reason: string): string {
  return reason.includes('has been pending') && lacksDescriptors()
    ? `${reason}. ${DESCRIPTOR_ADVICE}`
    : reason;
}

function lacksDescriptors(): boolean {
  try {
    closeSync(openSync(devNull, 'r'));
    return false;
  } catch (error) {
    return isDescriptorShortage(error);
  }
}
