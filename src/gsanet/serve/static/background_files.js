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
  async get(key) {
    const stored = await inStore(store => store.get(key));
    return stored instanceof Blob ? stored : new File([stored.buffer], stored.name, { type: stored.type });
  },
  async put(key, file) {
    try {
      await inStore(store => store.put(file, key));
    } catch { // private windows of Safari store no blobs
      const copy = { buffer: await file.arrayBuffer(), name: file.name, type: file.type };
      await inStore(store => store.put(copy, key));
    }
  },
  delete: key => inStore(store => store.delete(key)),
};
