/** The pure decision functions of the move drivers, for models and simulations. */

export { openAccess } from './auth/open-access.ts';
export { dutyOf } from './moves/cleanup.ts';
export { nextStep } from './moves/target/next-step.ts';
