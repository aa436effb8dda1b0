import { expect, test } from 'vitest';
import { firstLinkOf, sidebarOf } from './navigation.ts';

const CONTENTS = `# Manual

Start [here](start.md).

## Guide

### First steps

- [Kubernetes](k.md): install it, and manage [secrets](s.md) and
  [\`kubectl\` overlays](o.md).
- A line without a link.

## Reference

See also [another page](other.md).

- [Limits](l.md)

## Empty
`;

const sidebar = sidebarOf(CONTENTS, (link) => `/${link}`);

test('headings become groups, and the links of list items become pages', () => {
  const further = [
    { text: 'Secrets', link: '/s.md' },
    { text: 'Kubectl overlays', link: '/o.md' },
  ];
  expect(sidebar).toMatchObject([
    {
      text: 'Guide',
      items: [{ text: 'First steps', items: [{ text: 'Kubernetes', link: '/k.md', items: further }] }],
    },
    { text: 'Reference', items: [{ text: 'Limits', link: '/l.md', items: [] }] },
    { text: 'Empty', items: [] },
  ]);
});

test('a section leads to its first page, and must have one', () => {
  expect(sidebar.slice(0, 2).map(firstLinkOf)).toEqual(['/k.md', '/l.md']);
  expect(() => sidebar.map(firstLinkOf)).toThrow('no page under "Empty"');
});
