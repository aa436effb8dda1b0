/** The pure decision functions of the move drivers, for models and simulations. */
export { dutyOf } from './moves/move-duties.ts';
export { type MoveView, type NextStep, nextStep } from './moves/next-step.ts';
