/** Minimal DOM helpers. */

/**
 * Returns an element that must exist.
 * @param {string} id
 * @returns {HTMLElement}
 */
export function byId(id) {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`the page has no #${id}`);
  return found;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {{ class?: string, data?: Record<string, string | undefined>, style?: Record<string, string> }} [attributes]
 * @param {...(string | Node)} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  if (attributes.class) element.className = attributes.class;
  setAttributes(element, attributes);
  element.append(...children);
  return element;
}

/**
 * @param {Record<string, string>} fragment the parameters of the page that it opens
 * @param {...(string | Node)} children
 */
export function linkTo(fragment, ...children) {
  const link = make('a', {}, ...children);
  link.href = `#${new URLSearchParams(fragment)}`;
  return link;
}

/**
 * @param {number} percent
 * @param {string} label
 */
export function progressBar(percent, label) {
  return Object.assign(make('progress'), { max: 100, value: percent, ariaLabel: label });
}

/**
 * Sets data attributes and custom properties, skipping unchanged ones.
 * @param {HTMLElement} element
 * @param {{ data?: Record<string, string | undefined>, style?: Record<string, string> }} attributes
 */
export function setAttributes(element, { data = {}, style = {} }) {
  for (const [name, value] of Object.entries(data)) {
    if (element.dataset[name] === value) continue;
    if (value === undefined) delete element.dataset[name];
    else element.dataset[name] = value;
  }
  for (const [name, value] of Object.entries(style)) {
    if (element.style.getPropertyValue(name) !== value) element.style.setProperty(name, value);
  }
}

/**
 * Skips unchanged text, which screen readers would announce again and which would lose its selection.
 * @param {Element} element
 * @param {string} text
 */
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/**
 * Returns the items of a description list.
 * @param {Record<string, string>} facts
 */
export function factsOf(facts) {
  return Object.entries(facts).map(([name, text]) =>
    make('div', {}, make('dt', {}, name), make('dd', {}, text)),
  );
}

/**
 * Re-renders a list only if its inputs changed, which preserves scroll position and text selection. Restores
 * the focus of buttons and links.
 * @param {HTMLElement} list
 * @param {unknown} inputs the data that the content depends on
 * @param {() => readonly (string | Node)[]} items
 */
export function renderIfChanged(list, inputs, items) {
  const name = JSON.stringify(inputs);
  if (shown.get(list) === name) return;
  shown.set(list, name);
  const focus = document.activeElement;
  const controls = () => /** @type {HTMLElement[]} */ ([...list.querySelectorAll('button, a')]);
  const focused = controls().indexOf(/** @type {HTMLElement} */ (focus));
  list.replaceChildren(...items());
  controls()[focused]?.focus({ preventScroll: true });
}

/** @type {WeakMap<HTMLElement, string>} */
const shown = new WeakMap();
