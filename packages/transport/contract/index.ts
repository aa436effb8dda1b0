export { LabStore, MeshLab, RecordingHost, text } from './mesh-lab.ts';
export { realLab, TestNetwork, until } from './real-lab.ts';
