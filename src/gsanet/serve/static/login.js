// A bookmark, a link or a page of an earlier start lacks the path of the login. This leads the browser there.

import { serverRoot } from './store.js';

const { pathname, search, hash } = location, root = serverRoot();
if (!pathname.startsWith(root) && !document.querySelector('.wrong')) location.replace(root + pathname.split('/').pop() + search + hash);
