import { byId, setText } from './dom.js';

/** Signing in and out. The token stays in the storage of this tab, so it survives a reload. */

const input = /** @type {HTMLInputElement} */ (byId('token'));
let hasAccess = false;

/** Returns null if the browser's certificate or a proxy is the credential, or the store needs none. */
export function token() {
  return sessionStorage.getItem('token');
}

/** @param {string | undefined} user */
export function showSignedIn(user) {
  hasAccess = true;
  sessionStorage.removeItem('notice');
  setText(byId('user'), user === undefined ? '' : `user ${user}`);
  byId('sign-out').hidden = token() === null;
}

/** @param {number} status of the store's refusal: 401, 403 or 429 */
export function askForToken(status) {
  const invalid = token() === null ? '' : 'The token is not valid, or has been revoked.';
  const problem = status === 403 ? 'The user lacks the role monitor.' : invalid;
  if (hasAccess) {
    signOut(`Your access has ended. ${problem || 'The store now needs a token.'}`);
    return;
  }
  setText(byId('sign-in-error'), sessionStorage.getItem('notice') || problem);
  sessionStorage.clear();
  document.body.dataset.signedOut = 'yes';
  byId('sign-in').hidden = false;
  document.title = 'Sign in: Flotilla';
  input.focus();
}

/**
 * A reload removes all data from the page, and keeps its address.
 * @param {string} notice
 */
function signOut(notice) {
  sessionStorage.clear();
  sessionStorage.setItem('notice', notice);
  location.reload();
}

byId('sign-in').addEventListener('submit', (event) => {
  event.preventDefault();
  sessionStorage.clear();
  sessionStorage.setItem('token', input.value.trim());
  location.reload();
});

byId('sign-out').addEventListener('click', () => signOut(''));
