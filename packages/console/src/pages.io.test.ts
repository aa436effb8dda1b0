import { expect, test } from 'vitest';
import { consolePages } from './index.ts';

const pages = consolePages();
const texts = new Map([...pages].map(([path, { body }]) => [path, new TextDecoder().decode(body)]));

test('the console is smaller than 150 kB', () => {
  const bytes = [...pages.values()].reduce((sum, { body }) => sum + body.length, 0);
  expect(bytes).toBeLessThan(150_000);
});

test('every referenced resource exists and none is external', () => {
  for (const [path, text] of texts) {
    const named = [...text.matchAll(/(?:src|href|from)\s*=?\s*["']([^"']+)["']/g)].map(
      ([, name = '']) => name,
    );
    for (const name of named) {
      if (name.startsWith('@')) continue; // A type in a comment.
      expect(texts.has(new URL(name, `http://store${path}`).pathname), `${path} names ${name}`).toBe(true);
    }
    expect(text.replaceAll('http://www.w3.org/2000/svg', ''), path).not.toMatch(/https?:\/\//);
  }
});

test('the document has no inline script or style, as its CSP requires', () => {
  const document = texts.get('/console') ?? '';
  expect(document).toContain('<script type="module" src=');
  expect(document).not.toMatch(/<style|\sstyle=|\son[a-z]+=|<script(?![^>]*\ssrc=)/);
});

test('no script turns text into markup', () => {
  for (const [path, text] of texts) expect(text, path).not.toMatch(/HTML\b(?!\w)|document\.write|DOMParser/);
});

test('durations are rounded before the unit is chosen', async () => {
  const { durationText } = await import(new URL('../static/text.js', import.meta.url).href);
  expect([59_400, 59_600, 61_000, 3_599_600].map(durationText)).toEqual([
    '59 s',
    '1 min',
    '1 min 1 s',
    '1 h 0 min',
  ]);
});

test('sizes and rates are rounded before the unit and precision are chosen', async () => {
  const { rateText, sizeText } = await import(new URL('../static/text.js', import.meta.url).href);
  expect([1023, 10_239, 2 ** 20 - 1].map(sizeText)).toEqual(['1023 B', '10 KiB', '1.0 MiB']);
  expect([9.9, 9.99].map(rateText)).toEqual(['9.9/s', '10/s']);
});

test('a sentence keeps the case of a file name, and its question mark', async () => {
  const { sentence } = await import(new URL('../static/text.js', import.meta.url).href);
  const texts = ['', 'check s1.yaml', 's1.yaml:9: did you mean memory?'];
  expect(texts.map(sentence)).toEqual(['', 'Check s1.yaml.', 's1.yaml:9: did you mean memory?']);
});
