// Draws a frame with its mask, its background and its effects on a canvas, with WebGL.

import { COMPOSITE, FEATHER, GROW, MATTE } from './shader.js';

const BACKGROUNDS = ['transparent', 'original', 'blur', 'color', 'file', 'grayscale'];
const TARGETS = ['matte', 'ping', 'pong']; // textures with an opacity. Each pass of an edit reads one, and writes another.
const UNITS = ['frame', 'mask', 'kept', 'backdrop', 'stored', ...TARGETS];
const GROW_STEP = 5; // most pixels in one pass

/** The subject as the server has cut it out. The names are those of an export. */
export const UNEDITED = { grow: 0, feather: 0, invert: false, scale: 1, move: [0, 0] };

const rgb = hex => [1, 3, 5].map(i => parseInt(hex.slice(i, i + 2), 16) / 255);

export class Compositor {
  constructor(canvas) {
    this.canvas = canvas;
    this.look = { background: 'transparent', color: '#20a060', tint: false, tintColor: '#8a3cff', outline: false, threshold: 0.5, split: 0 };
    this.edits = UNEDITED;
    this.frameHeight = null; // of the clip, whose pixels are the unit of the edits
    this.override = {}; // replaces parts of the look, the edits and the removed objects, for a while
    this.removed = new Set(); // IDs of objects
    this.backdrop = null; // image or playing video behind the object
    this.pointed = 0;
    this.gl = canvas.getContext('webgl2', { alpha: false, preserveDrawingBuffer: true });
    if (!this.gl) return;
    this.#setUp();
    canvas.addEventListener('webglcontextlost', event => event.preventDefault()); // else the browser does not restore it
    canvas.addEventListener('webglcontextrestored', () => {
      this.#setUp();
      if (this.shown) this.show(...this.shown);
    });
  }

  /** Creates everything that the graphics card stores. It is lost when the computer sleeps or its driver restarts. */
  #setUp() {
    const { gl } = this;
    this.textures = UNITS.map((name, unit) => this.#texture(unit, name === 'kept' ? gl.NEAREST : gl.LINEAR));
    [this.matte, this.grow, this.feather, this.composite] = [MATTE, GROW, FEATHER, COMPOSITE].map(sources => this.#program(...sources));
    this.framebuffer = gl.createFramebuffer();
    this.maskSize = this.uploaded = null;
  }

  /**
   * Shows a frame. `crop` is x, y, width and height as fractions of the frame, and may reach beyond it. `pixelAspect` is the
   * width of its pixels divided by their height.
   */
  show({ image, mask, crop = [0, 0, 1, 1] }, pixelAspect) {
    this.shown = [{ image, mask, crop }, pixelAspect];
    if (!this.gl || this.gl.isContextLost()) return;
    const { gl, canvas } = this, width = Math.round(image.width * pixelAspect);
    const [shownWidth, shownHeight] = [width * crop[2], image.height * crop[3]].map(Math.round);
    if (canvas.width !== shownWidth || canvas.height !== shownHeight) [canvas.width, canvas.height] = [shownWidth, shownHeight];
    if (!this.maskSize || this.size[0] !== width || this.size[1] !== image.height) {
      this.size = [width, image.height];
      for (const name of TARGETS) {
        gl.activeTexture(gl.TEXTURE0 + UNITS.indexOf(name));
        gl.texImage2D(gl.TEXTURE_2D, 0, gl.R8, width, image.height, 0, gl.RED, gl.UNSIGNED_BYTE, null);
      }
    }
    this.#upload('frame', image);
    this.#upload('mask', mask);
    if (mask.matte) this.#upload('stored', mask.matte);
    this.maskSize = [mask.width, mask.height];
    this.draw();
  }

  /** The part of the frame that the canvas shows, after the subject is scaled and moved. The server uses the same formula. */
  get crop() {
    const [x, y, width, height] = this.shown[0].crop, { scale, move } = { ...this.edits, ...this.override };
    const [newWidth, newHeight] = [width / scale, height / scale];
    return [x + (width - newWidth) / 2 - move[0] * newWidth, y + height - newHeight - move[1] * newHeight, newWidth, newHeight];
  }

  draw() {
    const { gl, canvas } = this, look = { ...this.look, ...this.edits, ...this.override };
    if (!this.maskSize || gl.isContextLost()) return;
    this.#setMipmaps(look.background === 'blur');
    const removed = this.override.removed ?? this.removed;
    this.#uploadKept(removed);
    gl.viewport(0, 0, ...this.size);
    this.#attach('matte');
    this.#run(this.matte, at => {
      gl.uniform1i(at('complete'), removed.size ? 0 : 1);
      gl.uniform1i(at('hasStored'), this.shown[0].mask.matte ? 1 : 0);
    });
    const edited = this.#editMatte(look);
    gl.bindFramebuffer(gl.FRAMEBUFFER, null);
    gl.viewport(0, 0, canvas.width, canvas.height);
    this.#run(this.composite, at => {
      gl.uniform1i(at('edited'), UNITS.indexOf(edited));
      gl.uniform1f(at('inverted'), look.invert ? 1 : 0);
      gl.uniform4fv(at('crop'), this.crop);
      const background = look.background === 'file' && !this.backdrop ? 'transparent' : look.background;
      if (background === 'file') gl.uniform2f(at('backdropSize'), ...this.#uploadBackdrop());
      gl.uniform1i(at('background'), BACKGROUNDS.indexOf(background));
      gl.uniform3fv(at('color'), rgb(look.color));
      gl.uniform3fv(at('tint'), rgb(look.tintColor));
      gl.uniform1f(at('dimmed'), look.dim ? 1 : 0);
      gl.uniform1f(at('tinted'), look.tint ? 1 : 0);
      gl.uniform1f(at('outlined'), look.outline ? 1 : 0);
      gl.uniform1f(at('split'), look.split);
      gl.uniform2i(at('pointed'), this.pointed & 255, this.pointed >> 8);
    });
  }

  /** ID of the object at a place of the canvas, from 0 to 1 in both directions; 0 if there is none. */
  objectAt(x, y) {
    const { gl } = this;
    if (!this.maskSize || gl.isContextLost()) return 0;
    const place = [x, y].map((part, i) => this.crop[i] + part * this.crop[i + 2]);
    if (place.some(part => part < 0 || part > 1)) return 0;
    this.#attach('mask');
    const pixel = new Uint8Array(4);
    const [column, row] = place.map((part, i) => Math.min(this.maskSize[i] - 1, Math.floor(part * this.maskSize[i])));
    gl.readPixels(column, row, 1, 1, gl.RGBA, gl.UNSIGNED_BYTE, pixel);
    gl.bindFramebuffer(gl.FRAMEBUFFER, null);
    return pixel[0] / 255 > this.look.threshold ? pixel[1] + 256 * pixel[2] : 0;
  }

  /** Grows and feathers the matte. Returns the name of the texture with the result. */
  #editMatte({ grow, feather }) {
    const { gl } = this, pixel = this.size[1] / (this.frameHeight ?? this.size[1]);
    let source = 'matte';
    const pass = (program, setUniforms) => {
      const target = source === 'ping' ? 'pong' : 'ping';
      this.#attach(target);
      this.#run(program, at => {
        gl.uniform1i(at('edited'), UNITS.indexOf(source));
        setUniforms(at);
      });
      source = target;
    };
    const steps = Math.ceil(Math.abs(grow) * pixel / GROW_STEP), sigma = feather * pixel / 2;
    for (let i = 0; i < steps; i++) pass(this.grow, at => gl.uniform1f(at('radius'), grow * pixel / steps));
    for (const axis of sigma ? [[sigma, 0], [0, sigma]] : []) pass(this.feather, at => gl.uniform2fv(at('sigma'), axis));
    return source;
  }

  #texture(unit, filter) {
    const { gl } = this, texture = gl.createTexture();
    gl.activeTexture(gl.TEXTURE0 + unit);
    gl.bindTexture(gl.TEXTURE_2D, texture);
    for (const name of [gl.TEXTURE_MIN_FILTER, gl.TEXTURE_MAG_FILTER]) gl.texParameteri(gl.TEXTURE_2D, name, filter);
    for (const name of [gl.TEXTURE_WRAP_S, gl.TEXTURE_WRAP_T]) gl.texParameteri(gl.TEXTURE_2D, name, gl.CLAMP_TO_EDGE);
    gl.texImage2D(gl.TEXTURE_2D, 0, gl.RGBA, 1, 1, 0, gl.RGBA, gl.UNSIGNED_BYTE, null);
    return texture;
  }

  #program(vertex, fragment) {
    const { gl } = this, program = gl.createProgram();
    for (const [type, source] of [[gl.VERTEX_SHADER, vertex], [gl.FRAGMENT_SHADER, fragment]]) {
      const shader = gl.createShader(type);
      gl.shaderSource(shader, source);
      gl.compileShader(shader);
      gl.attachShader(program, shader);
    }
    gl.linkProgram(program);
    if (!gl.getProgramParameter(program, gl.LINK_STATUS)) throw new Error(gl.getProgramInfoLog(program));
    return program;
  }

  #run(program, setUniforms) {
    const { gl } = this, at = name => gl.getUniformLocation(program, name);
    gl.useProgram(program);
    UNITS.forEach((name, unit) => gl.uniform1i(at(name), unit));
    gl.uniform2f(at('size'), ...this.size);
    gl.uniform1f(at('threshold'), this.look.threshold);
    setUniforms(at);
    gl.drawArrays(gl.TRIANGLES, 0, 3);
  }

  /** Makes a texture the target of drawing and reading. */
  #attach(name) {
    const { gl } = this;
    gl.bindFramebuffer(gl.FRAMEBUFFER, this.framebuffer);
    gl.framebufferTexture2D(gl.FRAMEBUFFER, gl.COLOR_ATTACHMENT0, gl.TEXTURE_2D, this.textures[UNITS.indexOf(name)], 0);
  }

  #upload(name, source) {
    const { gl } = this;
    gl.activeTexture(gl.TEXTURE0 + UNITS.indexOf(name));
    gl.texImage2D(gl.TEXTURE_2D, 0, gl.RGBA, gl.RGBA, gl.UNSIGNED_BYTE, source);
  }

  /** A pixel for each object ID: a row for each high byte, a column for each low byte. */
  #uploadKept(removed) {
    const { gl } = this, kept = new Uint8Array(65536).fill(255);
    for (const id of removed) kept[id] = 0;
    gl.activeTexture(gl.TEXTURE0 + UNITS.indexOf('kept'));
    gl.texImage2D(gl.TEXTURE_2D, 0, gl.R8, 256, 256, 0, gl.RED, gl.UNSIGNED_BYTE, kept);
  }

  /** The blur reads small versions of the frame, which no other background needs. */
  #setMipmaps(needed) {
    const { gl } = this;
    gl.activeTexture(gl.TEXTURE0);
    gl.texParameteri(gl.TEXTURE_2D, gl.TEXTURE_MIN_FILTER, needed ? gl.LINEAR_MIPMAP_LINEAR : gl.LINEAR);
    if (needed) gl.generateMipmap(gl.TEXTURE_2D);
  }

  /** Returns the part of the backdrop that is shown. It fills the image; what is too wide or too high is cut off. */
  #uploadBackdrop() {
    const { backdrop, canvas } = this, isVideo = Boolean(backdrop.videoWidth);
    if (isVideo || this.uploaded !== backdrop) this.#upload('backdrop', backdrop);
    this.uploaded = backdrop;
    const width = backdrop.naturalWidth || backdrop.videoWidth || backdrop.width;
    const height = backdrop.naturalHeight || backdrop.videoHeight || backdrop.height;
    const ratio = (canvas.width / canvas.height) / (width / height);
    return [Math.min(1, ratio), Math.min(1, 1 / ratio)];
  }
}
