import { DecodeError } from '@flotilla/base';
import { expect, expectTypeOf, test, vi } from 'vitest';
import {
  appended,
  bytes16,
  code,
  copied,
  enumeration,
  extensibleMessage,
  list,
  message,
  omittable,
  optional,
  struct,
  text32,
  u8,
  u16,
  u53,
  type ValueOf,
  variants,
} from './layout.ts';

const shape = extensibleMessage(
  variants(
    'kind',
    code({ point: 1, line: 2 } as const, (kind) => `unknown shape ${kind}`),
    { 1: {}, 2: { length: u16 } },
  ),
);

test('a struct has the type and the order of its fields', () => {
  const layout = message(struct({ id: u16, age: optional(u8), note: omittable(appended(u8)) }));
  expectTypeOf<ValueOf<typeof layout>>().toEqualTypeOf<{
    readonly id: number;
    readonly age: number | undefined;
    readonly note?: number | undefined;
  }>();
  expect([...layout.encode({ note: 4, age: 3, id: 2 })]).toEqual([2, 0, 1, 3, 4]);
  expect(layout.decode(Uint8Array.of(2, 0, 0))).toStrictEqual({ id: 2, age: undefined });
});

test('a tag selects the fields of a variant', () => {
  expectTypeOf<ValueOf<typeof shape>>().toEqualTypeOf<
    { readonly kind: 1 } | { readonly kind: 2; readonly length: number }
  >();
  expect(shape.decode(Uint8Array.of(2, 5, 0))).toEqual({ kind: 2, length: 5 });
  expect(() => shape.decode(Uint8Array.of(3))).toThrow('unknown shape 3');
});

test('a list accepts its limit of the shortest items, and not one more', () => {
  const items = message(
    list(struct({ shape, name: text32(8), size: optional(u53), parts: list(u53, 1) }), 2),
  );
  const item = { shape: { kind: 1 }, name: '', size: undefined, parts: [] } as const;
  expect(items.decode(items.encode([item, item]))).toEqual([item, item]);
  expect(() => items.decode(items.encode([item, item, item]))).toThrow('a list of 3 does not fit');
});

test('a list that cannot fit the input is rejected before any item is read', () => {
  const read = vi.fn(u16.read);
  expect(() => message(list({ ...u16, read }, 9, u8)).decode(Uint8Array.of(2, 0, 0, 0))).toThrow(DecodeError);
  expect(read).not.toHaveBeenCalled();
});

test('an unknown index of an enumeration is rejected unless there is a fallback', () => {
  expect(message(enumeration(['a', 'b'], 'b')).decode(Uint8Array.of(2))).toBe('b');
  expect(() => message(enumeration(['a', 'b'])).decode(Uint8Array.of(2))).toThrow(DecodeError);
});

test('an appended field with another tag is ignored', () => {
  const { decode } = extensibleMessage(appended(u8, 7));
  expect([decode(Uint8Array.of(7, 1)), decode(Uint8Array.of(8, 1))]).toEqual([1, undefined]);
});

test('only copied bytes outlive their input', () => {
  const input = Uint8Array.of(1, 0, 5, 1, 0, 6);
  const { view, copy } = message(struct({ view: bytes16(1), copy: copied(bytes16(1)) })).decode(input);
  input.fill(0);
  expect([...view, ...copy]).toEqual([0, 6]);
});
