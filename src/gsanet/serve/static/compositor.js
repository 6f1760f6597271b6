// Draws a frame with its mask, its background and its effects on a canvas, with WebGL.

import { COMPOSITE, FILL_HOLES, GAUSSIAN, GROW, MATTE, SILHOUETTE, SOLID, VISIBLE_BACKGROUND, WITHOUT_OBJECT } from './shader.js';
import { drawTitle } from './title.js';

const BACKGROUNDS = ['transparent', 'original', 'blur', 'color', 'file', 'grayscale'];
const TARGETS = ['matte', 'solid', 'ping', 'pong', 'spare']; // textures with an opacity. Each pass of an edit reads one, and writes another.
const SMALL = ['holed', 'filled', 'blurred']; // textures with the reduced frame
const SHADOWS = ['shadow', 'smeared'], GLOWS = ['glow', 'spread']; // textures with the reduced result
const UNITS = ['frame', 'mask', 'kept', 'backdrop', 'title', 'stored', 'colors', 'holes', ...TARGETS, ...SMALL, ...SHADOWS, ...GLOWS];
const PREMULTIPLIED = ['backdrop', 'title']; // textures whose colors are multiplied by their alpha
const GROW_STEP = 5; // most pixels in one pass

// The server uses the same values.
const SIGMA_PER_STRENGTH = 1 / 400, DEFAULT_BLUR = 10, SMALL_SIGMA = 6, OUTLINE = 1 / 300;
const SHADOW_SIGMA = 0.015, SHADOW_DROP = 0.02, SHADOW_OPACITY = 0.4, SMALL_RESULT_SIGMA = 3;
const HARDENING = 6, WRAP_SIGMA = 0.006, WRAP_STRENGTH = 0.5;

/** The subject as the server has cut it out. The names are those of an export, which takes the title as a file. */
export const UNEDITED = {
  fill_holes: 0, harden: false, grow: 0, feather: 0, invert: false, match_light: false,
  outline: undefined, outline_width: undefined, shadow: false, scale: 1, move: [0, 0], title: undefined,
};

const rgb = hex => [1, 3, 5].map(i => parseInt(hex.slice(i, i + 2), 16) / 255);

/** A crop, reduced around its center and moved until it lies in the frame. */
function fitInside([x, y, width, height]) {
  const scale = Math.min(1, 1 / width, 1 / height), start = (at, side) => Math.max(0, Math.min(1 - scale * side, at + side * (1 - scale) / 2));
  return [start(x, width), start(y, height), scale * width, scale * height];
}

/** An image of a size that is opaque in the holes. */
function drawHoles(holes, width, height) {
  const context = new OffscreenCanvas(width, height).getContext('2d', { willReadFrequently: true });
  for (const { polygon } of holes) {
    context.beginPath();
    for (const [x, y] of polygon) context.lineTo(x * width, y * height);
    context.fill();
    context.stroke(); // its points are the centers of the outermost pixels
  }
  return context.canvas;
}

export class Compositor {
  constructor(canvas) {
    this.canvas = canvas;
    this.look = { background: 'transparent', color: '#20a060', tint: false, tintColor: '#8a3cff', threshold: 0.5, split: 0 };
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
    this.programs = new Map(); // each is compiled when it is first needed
    this.framebuffer = gl.createFramebuffer();
    this.sizes = new Map(); // name of a reduced texture -> its size as text
    this.maskSize = this.uploaded = this.uploadedTitle = null;
  }

  /**
   * Shows a frame. `crop` is x, y, width and height as fractions of the frame, and may reach beyond it. `pixelAspect` is the
   * width of its pixels divided by their height. `holes` and `curves` are those of analysis.js.
   */
  show({ image, mask, holes = [], curves, crop = [0, 0, 1, 1] }, pixelAspect) {
    this.shown = [{ image, mask, holes, curves, crop }, pixelAspect];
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
    if (mask.colors) this.#upload('colors', mask.colors);
    this.maskSize = [mask.width, mask.height];
    this.drawn = null;
    this.draw();
  }

  /** The part of the frame that the canvas shows, after the subject is scaled and moved. The server uses the same formula. */
  get crop() {
    const [x, y, width, height] = this.shown[0].crop, { scale, move } = { ...this.edits, ...this.override };
    const [newWidth, newHeight] = [width / scale, height / scale];
    return [x + (width - newWidth) / 2 - move[0] * newWidth, y + height - newHeight - move[1] * newHeight, newWidth, newHeight];
  }

  /** Draws the canvas with a new frame of a moving background. */
  showBackdrop(source) {
    Object.assign(this, { backdrop: source, drawn: null });
    this.draw();
  }

  /** Draws the canvas, unless nothing has changed. Without a GPU, that takes long. */
  draw() {
    const { gl, canvas } = this, look = { ...this.look, ...this.edits, ...this.override };
    if (!this.maskSize || gl.isContextLost()) return;
    const removed = this.override.removed ?? this.removed, state = JSON.stringify([look, [...removed], this.pointed, this.frameHeight]);
    if (state === this.drawn?.state && this.backdrop === this.drawn.backdrop) return;
    this.drawn = { state, backdrop: this.backdrop };
    this.#uploadKept(removed);
    this.#uploadTitle(look.title);
    gl.viewport(0, 0, ...this.size);
    this.#attach('matte');
    this.#run(MATTE, at => {
      gl.uniform1i(at('complete'), removed.size ? 0 : 1);
      gl.uniform1i(at('hasStored'), this.shown[0].mask.matte ? 1 : 0);
    });
    const base = this.#solidify(look), edited = this.#editMatte(base, look), lineWidth = this.#lineWidth(look);
    const grown = this.#grow(edited, TARGETS.filter(name => ![edited, base, 'matte'].includes(name)), look.invert ? -lineWidth : lineWidth);
    const showsFrame = ['original', 'grayscale'].includes(look.background), hasBars = `${fitInside(this.crop)}` !== `${this.crop}`;
    if (look.background === 'blur' || (showsFrame && hasBars)) this.#blurFrame(edited, look.invert, showsFrame ? DEFAULT_BLUR : look.blur);
    const setSubject = at => {
      gl.uniform1i(at('edited'), UNITS.indexOf(edited));
      gl.uniform1i(at('grown'), UNITS.indexOf(grown));
      gl.uniform1f(at('inverted'), look.invert ? 1 : 0);
      gl.uniform1f(at('lineWidth'), lineWidth);
    };
    const background = look.background === 'file' && !this.backdrop ? 'transparent' : look.background;
    const backdropSize = background === 'file' ? this.#uploadBackdrop() : [1, 1];
    const setScene = at => {
      setSubject(at);
      gl.uniform4fv(at('crop'), this.crop);
      gl.uniform2fv(at('backdropSize'), backdropSize);
      gl.uniform1i(at('background'), BACKGROUNDS.indexOf(background));
      gl.uniform3fv(at('color'), rgb(look.color));
    };
    const curves = look.match_light && ['color', 'file'].includes(background) && this.shown[0].curves;
    if (look.shadow) this.#drawShadow(look.scale, setSubject);
    if (curves) this.#drawBlurred(VISIBLE_BACKGROUND, GLOWS, WRAP_SIGMA * look.scale, setScene);
    gl.bindFramebuffer(gl.FRAMEBUFFER, null);
    gl.viewport(0, 0, canvas.width, canvas.height);
    this.#run(COMPOSITE, at => {
      setScene(at);
      gl.uniform1i(at('base'), UNITS.indexOf(base));
      gl.uniform1i(at('isRelit'), curves ? 1 : 0);
      if (curves) gl.uniform3fv(at('curves'), curves.flat());
      gl.uniform1f(at('wrap'), WRAP_STRENGTH);
      gl.uniform1f(at('shaded'), look.shadow ? SHADOW_OPACITY : 0);
      gl.uniform4fv(at('steady'), fitInside(this.shown[0].crop));
      gl.uniform1i(at('isKeyed'), this.shown[0].mask.colors ? 1 : 0);
      const isDecorated = (look.tint || look.outline || look.shadow) && !this.override.background; // a correction marks the true frame
      gl.uniform1i(at('keepsFrame'), background === 'original' && !isDecorated ? 1 : 0);
      gl.uniform3fv(at('tint'), rgb(look.tintColor));
      gl.uniform1f(at('tinted'), look.tint ? 1 : 0);
      gl.uniform3fv(at('outline'), rgb(look.outline ?? '#000000'));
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

  /** Pixels of the shown image for one pixel of the clip. */
  get #pixel() { return this.size[1] / (this.frameHeight ?? this.size[1]); }

  /** Fills the holes of the matte, and hardens it. Returns the name of the texture with the result. */
  #solidify({ fill_holes: limit, harden }) {
    const holes = this.shown[0].holes.filter(({ size }) => size <= limit);
    this.#upload('holes', holes.length ? drawHoles(holes, ...this.size) : new ImageData(1, 1));
    if (!holes.length && !harden) return 'matte';
    return this.#pass(SOLID, 'matte', ['solid'], at => {
      this.gl.uniform1f(at('hardening'), harden ? HARDENING : 1);
      this.gl.uniform1f(at('pixel'), this.#pixel);
    });
  }

  /** Grows and feathers the texture `source`. Returns the name of the texture with the result. */
  #editMatte(source, { grow, feather }) {
    const targets = ['ping', 'pong'], sigma = feather * this.#pixel / 2;
    const grown = this.#grow(source, targets, grow * this.#pixel);
    return sigma ? this.#blur(grown, targets, sigma) : grown;
  }

  /** Width of the outline in pixels of the shown image. */
  #lineWidth({ outline, outline_width: width }) {
    if (!outline) return 0;
    return width ? width * this.#pixel : Math.max(...this.size) * OUTLINE;
  }

  /** Draws the frame without the object, reduced and blurred, into the texture "blurred". */
  #blurFrame(edited, invert, strength) {
    const { gl } = this, sigma = Math.max(...this.size) * strength * SIGMA_PER_STRENGTH, reduction = Math.max(1, sigma / SMALL_SIGMA);
    this.#drawAtSize(SMALL, this.size.map(side => Math.ceil(side / reduction)));
    this.#setMipmaps('frame', true);
    this.#pass(WITHOUT_OBJECT, edited, ['holed'], at => {
      gl.uniform1f(at('reduction'), reduction);
      gl.uniform1f(at('inverted'), invert ? 1 : 0);
    });
    this.#setMipmaps('holed', true);
    this.#pass(FILL_HOLES, 'holed', ['filled']);
    for (const name of ['frame', 'holed']) this.#setMipmaps(name, false);
    this.#blur('filled', ['holed', 'blurred'], sigma / reduction);
  }

  /** Draws the blurred silhouette of the subject into the texture "shadow". `setSubject` sets the uniforms of the subject. */
  #drawShadow(scale, setSubject) {
    const { width, height } = this.canvas, drop = Math.min(width, height) * scale * SHADOW_DROP / height, [x, y, cropWidth, cropHeight] = this.crop;
    this.#drawBlurred(SILHOUETTE, SHADOWS, SHADOW_SIGMA * scale, at => {
      setSubject(at);
      this.gl.uniform4f(at('crop'), x, y - cropHeight * drop, cropWidth, cropHeight);
    });
  }

  /** Draws a reduced result into the first of two `targets`, and blurs it. `share` is the blur, relative to the short side. */
  #drawBlurred(shaders, targets, share, setUniforms) {
    const { width, height } = this.canvas, sigma = Math.min(width, height) * share, reduction = Math.max(1, sigma / SMALL_RESULT_SIGMA);
    this.#drawAtSize(targets, [width, height].map(pixels => Math.ceil(pixels / reduction)));
    this.#attach(targets[0]);
    this.#run(shaders, setUniforms);
    this.#blur(targets[0], targets, sigma / reduction);
  }

  /** Gives some textures a size, and lets the next passes fill them. */
  #drawAtSize(names, size) {
    const { gl } = this;
    for (const name of names.filter(other => this.sizes.get(other) !== `${size}`)) {
      gl.activeTexture(gl.TEXTURE0 + UNITS.indexOf(name));
      gl.texImage2D(gl.TEXTURE_2D, 0, gl.RGBA, ...size, 0, gl.RGBA, gl.UNSIGNED_BYTE, null);
      this.sizes.set(name, `${size}`);
    }
    gl.viewport(0, 0, ...size);
  }

  #grow(source, targets, radius) {
    const steps = Math.ceil(Math.abs(radius) / GROW_STEP);
    let result = source;
    for (let i = 0; i < steps; i++) result = this.#pass(GROW, result, targets, at => this.gl.uniform1f(at('radius'), radius / steps));
    return result;
  }

  #blur(source, targets, sigma) {
    const along = (texture, axis) => this.#pass(GAUSSIAN, texture, targets, at => this.gl.uniform2fv(at('sigma'), axis));
    return along(along(source, [sigma, 0]), [0, sigma]);
  }

  /** Runs a pair of shaders on the texture `source`, into the first other one of `targets`. Returns its name. */
  #pass(shaders, source, targets, setUniforms = () => {}) {
    const target = targets.find(name => name !== source);
    this.#attach(target);
    this.#run(shaders, at => {
      this.gl.uniform1i(at('edited'), UNITS.indexOf(source));
      setUniforms(at);
    });
    return target;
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

  #run(shaders, setUniforms) {
    if (!this.programs.has(shaders)) this.programs.set(shaders, this.#program(...shaders));
    const { gl } = this, program = this.programs.get(shaders), at = name => gl.getUniformLocation(program, name);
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
    gl.pixelStorei(gl.UNPACK_PREMULTIPLY_ALPHA_WEBGL, PREMULTIPLIED.includes(name));
    gl.activeTexture(gl.TEXTURE0 + UNITS.indexOf(name));
    gl.texImage2D(gl.TEXTURE_2D, 0, gl.RGBA, gl.RGBA, gl.UNSIGNED_BYTE, source);
    gl.pixelStorei(gl.UNPACK_PREMULTIPLY_ALPHA_WEBGL, false);
  }

  /** Draws the title at the size of the canvas, if one of them has changed. Without a title, its texture is transparent. */
  #uploadTitle(title) {
    const { width, height } = this.canvas, state = JSON.stringify([title, width, height]);
    if (state !== this.uploadedTitle) this.#upload('title', title ? drawTitle(title, width, height) : new ImageData(1, 1));
    this.uploadedTitle = state;
  }

  /** A pixel for each object ID: a row for each high byte, a column for each low byte. */
  #uploadKept(removed) {
    const { gl } = this, kept = new Uint8Array(65536).fill(255);
    for (const id of removed) kept[id] = 0;
    gl.activeTexture(gl.TEXTURE0 + UNITS.indexOf('kept'));
    gl.texImage2D(gl.TEXTURE_2D, 0, gl.R8, 256, 256, 0, gl.RED, gl.UNSIGNED_BYTE, kept);
  }

  /** The blur reads small versions of a texture, which no other pass needs. */
  #setMipmaps(name, needed) {
    const { gl } = this;
    gl.activeTexture(gl.TEXTURE0 + UNITS.indexOf(name));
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
