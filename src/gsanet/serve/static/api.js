// Calls of the REST service.

import { serverRoot, setServerRoot } from './store.js';

const MAX_IDS = 200; // of jobs in one request
const RETRY = 1; // seconds after a request without an answer

setServerRoot(new URL('.', location).pathname);

/** The URL for a path of the service, such as /v1/jobs. The browser sends its login only there. */
export const serverUrl = path => serverRoot() + path.slice(1);

/** Whether the page shows the login form when its login is no longer valid. Otherwise, that counts as no answer. */
export const login = { showsForm: true };

/** An error with the HTTP status and the JSON answer; 0 and {} if there is none. */
function failure(status = 0, text = '') {
  if (status === 401 && !login.showsForm) return failure();
  if (status === 401) location.reload();
  let details = {};
  try { details = JSON.parse(text); } catch { /* not an answer of this server */ }
  const message = details.detail ?? (status ? `The server answered with error ${status}.` : 'The server does not answer.');
  return Object.assign(new Error(message), { status, details });
}

async function call(url, options) {
  const response = await fetch(serverUrl(url), options).catch(() => { throw failure(); });
  if (!response.ok) throw failure(response.status, await response.text());
  return response;
}

const json = async (url, options) => (await call(url, options)).json();

/** Repeats a `request()` until the server answers, as after a restart, or until a `signal` aborts it. */
export async function whenAnswered(request, signal) {
  for (;;) {
    signal?.throwIfAborted();
    try {
      return await request();
    } catch (error) {
      if (error.status !== 0) throw error;
    }
    await wait(RETRY);
  }
}

/** The answer to a request that changes nothing. The page keeps it, so the lack of an answer must not count as one. */
const query = (url, options) => whenAnswered(() => call(url, options && form(options, {})));

function form(options, files) {
  const data = new FormData();
  data.append('options', JSON.stringify(options));
  for (const [name, value] of Object.entries(files)) if (value) data.append(name, value);
  return { method: 'POST', body: data };
}

export const getLimits = () => json('/v1/limits');
export const getModel = () => json('/v1/model');
export const getJob = id => json(`/v1/jobs/${id}`);
export async function getJobs(ids) {
  const jobs = [];
  for (let i = 0; i < ids.length; i += MAX_IDS) jobs.push(...await json(`/v1/jobs?id=${ids.slice(i, i + MAX_IDS).map(encodeURIComponent).join('&id=')}`));
  return jobs;
}
export const getCrops = async (id, options) => (await query(`/v1/jobs/${id}/crops`, options)).json();
export const getPlan = async (id, options) => (await query(`/v1/jobs/${id}/plan`, options)).json();
export const getPreview = (id, after) => json(`/v1/jobs/${id}/preview?after=${after}`);
export const getResult = async ({ url }) => (await query(url)).json();
export const getSource = id => json(`/v1/jobs/${id}/source`);
export const getThings = async (id, time) => (await query(`/v1/jobs/${id}/things`, { time })).json();
export const getShotThings = async (id, time) => (await query(`/v1/jobs/${id}/things?time=${time}`)).json();
export const getMask = async (id, options) => (await query(`/v1/jobs/${id}/masks`, options)).blob();
/** `onProgress` gets the part of the file that is sent, from 0 to 1. `fetch` cannot tell that. */
export const submitClip = (file, options, onProgress, signal) => new Promise((done, fail) => {
  const request = new XMLHttpRequest();
  request.open('POST', serverUrl('/v1/jobs'));
  request.upload.onprogress = ({ loaded, total }) => onProgress(loaded / total);
  request.onerror = () => fail(failure());
  request.onabort = () => fail(signal.reason);
  request.onload = () => {
    if (request.status < 300) done(JSON.parse(request.responseText));
    else fail(failure(request.status, request.responseText));
  };
  signal.addEventListener('abort', () => request.abort());
  request.send(form(options, { preview: 'true', file }).body);
});
export const submitExport = (id, options, background, behind) => json(`/v1/jobs/${id}/exports`, form(options, { background, behind }));
export const submitCorrection = (id, options) => json(`/v1/jobs/${id}/corrections`, form(options, {}));
export const submitPart = (id, options) => json(`/v1/jobs/${id}/part`, form(options, {}));
export const stopJob = id => json(`/v1/jobs/${id}/stop`, { method: 'POST' });
export const deleteJob = id => call(`/v1/jobs/${id}`, { method: 'DELETE' });

export async function getBytes(url, first, last, signal) {
  return (await call(url, { headers: { range: `bytes=${first}-${last}` }, cache: 'no-store', signal })).blob();
}

export const wait = seconds => new Promise(done => setTimeout(done, 1000 * seconds));

/** Waits for the end of a job. `onStatus` gets each status. */
export async function finished(job, onStatus = () => {}) {
  while (job.state === 'waiting' || job.state === 'running') {
    onStatus(job);
    await wait(0.4);
    job = await getJob(job.id).catch(error => {
      if (error.status) throw error;
      return job; // the connection is lost, perhaps only for a moment
    });
  }
  if (job.state !== 'done') throw new Error(job.error || 'Cancelled.');
  return job;
}

const put = (url, value) => call(url, { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(value) });

export const getApp = () => json('/v1/app');
export const getProject = key => json(`/v1/app/clips/${key}`);
export const putProject = project => put(`/v1/app/clips/${project.key}`, project);
export const getBackground = async key => (await call(`/v1/app/clips/${key}/background`)).blob();
export const putBackground = (key, file) => call(`/v1/app/clips/${key}/background`, { ...form({}, { file }), method: 'PUT' });
export const putSettings = settings => put('/v1/app/settings', settings);
export const deleteClip = key => call(`/v1/app/clips/${key}`, { method: 'DELETE' });
export const quitApp = () => call('/v1/app/quit', { method: 'POST' });
