import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const names = ['chromium', 'chromium-browser', 'google-chrome'];

/** Returns the path of Chromium from `FLOTILLA_CHROMIUM` or PATH, or undefined if it is not found. */
export function findChromium(): string | undefined {
  const { FLOTILLA_CHROMIUM, PATH = '' } = process.env;
  if (FLOTILLA_CHROMIUM !== undefined) return FLOTILLA_CHROMIUM;
  const places = PATH.split(delimiter).flatMap((directory) => names.map((name) => join(directory, name)));
  return places.find((place) => existsSync(place));
}
