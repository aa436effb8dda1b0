export { default as keyvTestSuite, keyvIteratorTests } from '@keyv/test-suite';
export { Keyv as Keyv5 } from 'keyv';
