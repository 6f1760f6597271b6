// Frames and masks of one job: fetched in groups, decoded shortly before they are shown.

import { getBytes, getPreview } from './api.js';

const GROUP = 24; // frames in one request
const DECODED = 40; // frames in memory as pixels, the last ones
const EXACT = { colorSpaceConversion: 'none', premultiplyAlpha: 'none' };

const CHUNKS = { maTE: ['matte', 'image/png'], coLR: ['colors', 'image/jpeg'] }; // private PNG chunk -> property and file type

/**
 * The pixels of a mask file, exactly as stored. Its property `matte` is the opacity. A file without it has the opacity as alpha.
 * Before a plain backdrop, its property `colors` has the colors of the cut-out.
 */
export async function decodeMask(blob) {
  const mask = await createImageBitmap(blob, EXACT), bytes = new DataView(await blob.arrayBuffer());
  for (let at = 8; at < bytes.byteLength; at += 12 + bytes.getUint32(at)) { // a PNG chunk has a length, a type, data and a CRC
    const [name, type] = CHUNKS[String.fromCharCode(...new Uint8Array(bytes.buffer, at + 4, 4))] ?? [];
    if (name) mask[name] = await createImageBitmap(blob.slice(at + 8, at + 8 + bytes.getUint32(at), type), EXACT);
  }
  return mask;
}

export class Preview {
  constructor(id) {
    this.id = id;
    this.frames = []; // [time, position, image bytes, mask bytes, object IDs]
    this.boxes = []; // for each finished frame: x, y, width and height of each of its objects
    this.areas = []; // the same for their pixels
    this.shots = []; // for each finished frame: the number of its shot
    this.unsure = []; // indices of the frames whose masks the network is unsure of
    this.changed = []; // and of those that marks have changed
    this.draft = null; // the first frame, which stands for all until they are ready
    this.correcting = false; // whether the frames are those of a running correction, which replaces them one by one
    this.files = new Map(); // index -> promise of [image, mask], compressed
    this.decoded = new Map(); // index -> {image, mask}, or a promise of it
    this.requests = new AbortController();
  }

  /** Fetches the positions of new frames. Returns whether known frames have changed. */
  async update() {
    const { frames, boxes, areas, shots, draft: first, drafts, ...info } = await getPreview(this.id, this.draft || this.correcting ? 0 : this.length);
    Object.assign(this, info); // url, fps, pixel_aspect, sound, unsure, changed
    if (drafts.length) return this.#takeDrafts(drafts);
    const draft = frames.length || (this.length && !this.draft) ? null : first;
    const changed = draft?.[1] !== this.draft?.[1] || this.correcting;
    this.correcting = false;
    if (changed) {
      this.frames = [];
      this.files = new Map();
      this.decoded = new Map();
    }
    if (changed || !draft) this.frames.push(...(draft ? [draft] : frames));
    this.boxes.push(...boxes);
    this.areas.push(...areas);
    this.shots.push(...shots);
    this.draft = draft;
    return changed;
  }

  /** Takes the frames of a running correction. Returns whether any has changed. */
  #takeDrafts(drafts) {
    const changed = [...drafts.keys()].filter(index => drafts[index][1] !== this.frames[index]?.[1]);
    for (const index of changed) {
      this.files.delete(index);
      this.decoded.delete(index);
    }
    Object.assign(this, { frames: drafts, correcting: true, url: `/v1/jobs/${this.id}/preview/drafts` });
    return changed.length > 0;
  }

  /** Whether a frame directly follows the one before it in the file. */
  #follows(index) {
    const [, position, imageBytes, maskBytes] = this.frames[index - 1];
    return this.frames[index]?.[1] === position + imageBytes + maskBytes;
  }

  /** Stops its requests, which would delay others. The next call of `ready` sends them again. */
  pause() {
    this.requests.abort();
    this.requests = new AbortController();
  }

  get length() { return this.frames.length; }
  time(index) { return this.frames[index]?.[0] ?? 0; }

  /** Index of the frame in which an object is largest. Unsure masks count less. Without areas, it is its middle frame. */
  bestView(id) {
    const indices = [...this.frames.keys()].filter(index => this.frames[index][4].includes(id)), unsure = new Set(this.unsure);
    const score = index => (this.areas[index]?.[this.frames[index][4].indexOf(id)] ?? 0) / (unsure.has(index) ? 2 : 1);
    return indices.reduce((best, index) => (score(index) > score(best) ? index : best), indices[indices.length >> 1]);
  }

  /** Indices of the frames without an object, unless marks have emptied them. */
  get empty() {
    const changed = new Set(this.changed);
    return this.draft ? [] : [...this.frames.keys()].filter(index => !this.frames[index][4].length && !changed.has(index));
  }

  /** Indices of the unsure and the empty frames, in order. */
  get doubtful() { return [...new Set([...this.unsure, ...this.empty])].sort((a, b) => a - b); }

  /** First and last index of each run of doubtful frames. Gaps of less than half a second do not end a run. */
  get doubtfulRuns() {
    const runs = [];
    for (const index of this.doubtful) {
      if (index - runs.at(-1)?.[1] < this.fps / 2) runs.at(-1)[1] = index; else runs.push([index, index]);
    }
    return runs;
  }

  /** Index of the frame that is shown at a time, in seconds. */
  indexAt(time) {
    let low = 0, high = this.length - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.time(middle) <= time + 1e-4) low = middle; else high = middle - 1;
    }
    return low;
  }

  /** The decoded frame, or undefined; then it is loaded. */
  ready(index) {
    const { decoded } = this, frame = decoded.get(index);
    if (frame === undefined) {
      decoded.set(index, this.#decode(index, decoded));
      const [[oldest, { image, mask }]] = decoded;
      if (decoded.size > DECODED) {
        decoded.delete(oldest);
        image?.close(); // undefined while it is loaded
        mask?.matte?.close();
        mask?.colors?.close();
        mask?.close();
      }
    }
    return frame instanceof Promise ? undefined : frame;
  }

  async #decode(index, decoded) {
    try {
      const file = this.file(index), [image, mask] = await file;
      const frame = { image: await createImageBitmap(image, EXACT), mask: await decodeMask(mask) };
      if (decoded.has(index) && file === this.files.get(index)) decoded.set(index, frame);
    } catch {
      decoded.delete(index); // the next call of `ready` tries again
    }
  }

  /** The compressed image and mask of a frame. */
  file(index) {
    if (!this.files.has(index)) {
      let last = index;
      while (this.#follows(last + 1) && last + 1 < index + GROUP && !this.files.has(last + 1)) last++;
      const start = this.frames[index][1];
      const [, position, imageBytes, maskBytes] = this.frames[last];
      const group = getBytes(this.url, start, position + imageBytes + maskBytes - 1, this.requests.signal);
      for (let i = index; i <= last; i++) {
        const [, at, image, mask] = this.frames[i];
        const file = group.then(blob => [
          blob.slice(at - start, at - start + image, 'image/jpeg'),
          blob.slice(at - start + image, at - start + image + mask, 'image/png'),
        ]);
        file.catch(() => { if (this.files.get(i) === file) this.files.delete(i); }); // the frame may have a later request by now
        this.files.set(i, file);
      }
    }
    return this.files.get(index);
  }
}
