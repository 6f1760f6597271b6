// The person's own background of each clip. The browser keeps these files, unless the app replaces the methods.

const STORE = 'backgrounds';

const result = request => new Promise((done, fail) => {
  request.onsuccess = () => done(request.result);
  request.onerror = () => fail(request.error);
});

async function inStore(act) {
  const opening = indexedDB.open('gsanet');
  opening.onupgradeneeded = () => opening.result.createObjectStore(STORE);
  const database = await result(opening);
  return result(act(database.transaction(STORE, 'readwrite').objectStore(STORE))).finally(() => database.close());
}

export const backgroundFiles = {
  get: key => inStore(store => store.get(key)),
  put: (key, file) => inStore(store => store.put(file, key)),
  delete: key => inStore(store => store.delete(key)),
};
