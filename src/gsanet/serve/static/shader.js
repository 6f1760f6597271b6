// GLSL in six steps: the opacity of the object, its edits, the blurred frame, the shadow, the light wrap, and the object on its background.

const vertex = (top, place) => `#version 300 es
uniform vec4 crop; // x, y, width and height, as fractions of the image
out vec2 spot;     // in the result, whose first row is the top
out vec2 place;    // in the image
void main() {
  vec2 corner = vec2(gl_VertexID & 1, gl_VertexID >> 1) * 2.0;
  spot = vec2(corner.x, ${top});
  place = ${place};
  gl_Position = vec4(corner * 2.0 - 1.0, 0.0, 1.0);
}`;

const COMMON = `#version 300 es
precision highp float;
in vec2 spot, place;
out vec4 result;
uniform sampler2D frame, mask, kept, backdrop, blurred;
uniform sampler2D stored, matte, edited; // the opacity: from the server, of the kept objects, and after the edits
uniform vec2 size;         // of the image, in pixels
uniform float threshold;

// Half the width of the band around the border in which the color of the object is estimated, in pixels.
float band() { return max(3.0, max(size.x, size.y) / 107.0); }

// Probability and object of the nearest pixel of the mask.
vec3 nearest(vec2 at) {
  ivec2 last = textureSize(mask, 0) - 1;
  return texelFetch(mask, clamp(ivec2(at * vec2(last + 1)), ivec2(0), last), 0).rgb;
}

ivec2 objectOf(vec3 pixel) { return ivec2(round(pixel.gb * 255.0)); }

// From 0 to 1 for every threshold.
float opacity(float probability) {
  float side = probability > threshold ? 1.0 - threshold : threshold;
  return clamp((probability - threshold) * max(4.0, 0.5 / side) + 0.5, 0.0, 1.0);
}`;

const matte = `${COMMON}
uniform bool complete;     // whether all objects are kept
uniform bool hasStored;    // otherwise the opacity is the alpha of the mask, up to 254

// Whether the probability rises so fast here that every threshold gives the same border.
bool isSteep() {
  float low = 1.0, high = 0.0;
  for (int i = 0; i < 8; i++) {
    float angle = float(i) * 0.7854, near = nearest(place + band() * vec2(cos(angle), sin(angle)) / size).r;
    low = min(low, near);
    high = max(high, near);
  }
  return low < 0.1 && high > 0.9;
}

void main() {
  vec4 pixel = texture(mask, place);
  bool isExact = threshold == 0.5 || isSteep(); // the stored opacity is that of downloads, for a threshold of 0.5
  bool isKept = complete || texelFetch(kept, objectOf(nearest(place)), 0).r > 0.0;
  float exact = hasStored ? texture(stored, place).r : min(1.0, pixel.a / 0.996);
  result = vec4(!isKept ? 0.0 : isExact ? exact : opacity(pixel.r));
}`;

// Fills holes, and hardens the edge.
const solid = `${COMMON}
uniform sampler2D holes;
uniform float hardening; // largest factor by which an edge gets steeper
uniform float pixel;     // of the clip, in pixels of the image

float filled(vec2 at) { return max(texture(matte, at).r, texture(holes, at).a); }

void main() {
  float low = 1.0, high = 0.0;
  for (int i = 0; i < 9; i++) {
    float near = filled(place + vec2(i % 3 - 1, i / 3 - 1) * pixel / size);
    low = min(low, near);
    high = max(high, near);
  }
  result = vec4((filled(place) - 0.5) / max(high - low, 1.0 / hardening) + 0.5);
}`;

const grow = `${COMMON}
uniform float radius; // a few pixels; a negative one shrinks

void main() {
  float alpha = texture(edited, place).r;
  for (int i = 0; i < 24; i++) {
    float angle = float(i) * (i < 16 ? 0.3927 : 0.7854), reach = i < 16 ? radius : radius / 2.0;
    float near = texture(edited, place + reach * vec2(cos(angle), sin(angle)) / size).r;
    alpha = radius > 0.0 ? max(alpha, near) : min(alpha, near);
  }
  result = vec4(alpha);
}`;

const gaussian = `${COMMON}
uniform vec2 sigma; // along one axis, in pixels of the texture

void main() {
  vec4 sum = vec4(0.0);
  float deviation = length(sigma), reach = ceil(3.0 * deviation);
  vec2 pixel = sigma / deviation / vec2(textureSize(edited, 0));
  for (float i = -reach; i <= reach; i++) {
    sum += exp(-0.5 * i * i / (deviation * deviation)) * vec4(texture(edited, place + i * pixel).rgb, 1.0);
  }
  result = sum / sum.a;
}`;

// The reduced frame, multiplied by the weight of each pixel. The object has none, or it would glow around its edges.
const withoutObject = `${COMMON}
uniform float reduction, inverted;

void main() {
  float alpha = 0.0;
  for (int i = 0; i < 9; i++) {
    alpha = max(alpha, abs(inverted - texture(edited, place + vec2(i % 3 - 1, i / 3 - 1) * reduction / size).r));
  }
  result = vec4(textureLod(frame, place, log2(reduction)).rgb, 1.0) * (1.0 - alpha);
}`;

// Pixels without a weight get the colors around them, from ever smaller versions of the image.
const fillHoles = `${COMMON}
void main() {
  vec4 sum = vec4(0.0);
  for (float level = 0.0; level < 12.0; level++) {
    vec4 near = textureLod(edited, place, level);
    sum += (1.0 - sum.a) * near * min(exp2(min(level, 3.0)), 1.0 / max(near.a, 1e-4));
  }
  result = vec4((sum.rgb + 1e-3 * textureLod(frame, place, 12.0).rgb) / (sum.a + 1e-3), 1.0);
}`;

const SUBJECT = `${COMMON}
uniform sampler2D grown;   // the opacity, grown by the width of the outline
uniform float lineWidth;   // of the outline in pixels; 0 without one
uniform float inverted;

float inside(vec2 at) { return at == clamp(at, 0.0, 1.0) ? 1.0 : 0.0; } // a crop may reach beyond the image

float alphaAt(vec2 at) { return abs(inverted - texture(edited, at).r); }

float lineAt(vec2 at) {
  float beyond = length((at - clamp(at, 0.0, 1.0)) * size); // the border of the image may cut the object
  return beyond < lineWidth ? clamp(2.0 * abs(inverted - texture(grown, at).r) - 0.5, 0.0, 1.0) : 0.0;
}`;

const silhouette = `${SUBJECT}
void main() { result = vec4(mix(lineAt(place), 1.0, alphaAt(place) * inside(place))); }`;

const SCENE = `${SUBJECT}
uniform vec2 backdropSize; // part of the backdrop that is shown
uniform int background;    // 0 transparent, 1 original, 2 blur, 3 color, 4 image or video, 5 grayscale
uniform vec3 color;

vec3 over(vec4 premultiplied, vec3 lower) { return premultiplied.rgb + (1.0 - premultiplied.a) * lower; }

vec3 newBackground() { return background == 3 ? color : over(texture(backdrop, 0.5 + (spot - 0.5) * backdropSize), vec3(1.0)); }`;

const visibleBackground = `${SCENE}
void main() { result = vec4(newBackground() * (1.0 - alphaAt(place) * inside(place)), 1.0); }`;

const composite = `${SCENE}
uniform sampler2D holes;   // opaque where they are filled
uniform sampler2D base;    // the opacity before it is grown and feathered
uniform bool isRelit;
uniform vec3 curves[33];   // its grade
uniform sampler2D glow;    // the blurred visible background, in the shape of the result
uniform float wrap;        // its opacity
uniform vec4 steady;       // part of the blurred frame that fills the result
uniform bool isKeyed;      // whether the server has keyed a plain backdrop
uniform sampler2D colors;  // of a keyed object, without the tint of its backdrop
uniform sampler2D title;   // between the object and its background
uniform bool keepsFrame;   // whether the result is the frame itself, except where the title shows
uniform vec3 tint, outline;
uniform sampler2D shadow;  // the blurred silhouette, in the shape of the result
uniform float shaded;      // its opacity; 0 without a shadow
uniform float tinted, split;
uniform ivec2 pointed;     // ID of the object under the pointer

vec2 spiral(int i, float count) { return sqrt(float(i) / count) * vec2(cos(float(i) * 2.39996), sin(float(i) * 2.39996)); }

// Color of the object in a pixel at its border, which also contains some of the old background.
vec3 unmixed(vec3 original, float alpha) {
  if (alpha >= 1.0) return original;
  vec4 object = vec4(0.0), behind = vec4(0.0);
  for (int i = 0; i < 40; i++) {
    vec2 near = place + spiral(i, 40.0) * 2.0 * band() / size;
    float covered = texture(matte, near).r;
    vec4 near4 = vec4(texture(frame, near).rgb, 1.0);
    object += near4 * covered * covered;
    behind += near4 * (1.0 - covered) * (1.0 - covered);
  }
  vec3 own = object.rgb / max(object.a, 1e-4), old = behind.rgb / max(behind.a, 1e-4);
  return clamp(own + alpha * (original - alpha * own - (1.0 - alpha) * old), 0.0, 1.0);
}

vec3 objectColor(vec3 original, float editedAlpha) {
  float alpha = texture(base, place).r, unedited = texture(matte, place).r;
  if (inverted > 0.0 || editedAlpha <= 0.0 || alpha <= 0.0 || (unedited < 1.0 && texture(holes, place).a > 0.5)) return original;
  vec3 own = isKeyed ? texture(colors, place).rgb : unmixed(original, unedited);
  if (editedAlpha <= alpha) return own;
  return mix(own, original, (editedAlpha - alpha) / ((1.0 - alpha) * editedAlpha)); // added opacity shows the old background
}

vec3 relit(vec3 own) {
  if (!isRelit) return own;
  vec3 at = min(own, 0.9999) * float(curves.length() - 1), graded;
  for (int i = 0; i < 3; i++) graded[i] = mix(curves[int(at[i])][i], curves[int(at[i]) + 1][i], fract(at[i]));
  return graded + wrap * (1.0 - graded) * texture(glow, spot).rgb;
}

vec3 behind(vec3 original) {
  vec3 fill = texture(blurred, steady.xy + spot * steady.zw).rgb, scene = mix(fill, original, inside(place));
  if (background == 1) return scene;
  if (background == 2) return mix(fill, texture(blurred, place).rgb, inverted * inside(place));
  if (background == 3 || background == 4) return newBackground();
  if (background == 5) return vec3(dot(scene, vec3(0.299, 0.587, 0.114))); // as in OpenCV
  ivec2 square = ivec2(gl_FragCoord.xy / max(size.x, size.y) * 60.0);
  return vec3(((square.x + square.y) & 1) == 0 ? 0.93 : 0.80);
}

void main() {
  vec3 original = texture(frame, place).rgb * inside(place);
  if (split > 0.0 && abs(spot.x - split) < max(fwidth(spot.x), 1.0 / 900.0)) { result = vec4(1.0); return; }
  if (spot.x < split) { result = vec4(original, 1.0); return; }
  float alpha = alphaAt(place) * inside(place);
  vec4 letters = texture(title, spot);
  bool isUnchanged = keepsFrame && (letters.a == 0.0 || alpha >= 1.0);
  vec3 shown = mix(isUnchanged ? original : relit(objectColor(original, alpha)), tint, 0.45 * tinted);
  vec3 below = over(letters, behind(original)) * (1.0 - shaded * texture(shadow, spot).r);
  if (alpha < 1.0) shown = mix(mix(below, outline, lineAt(place)), shown, alpha);
  if (pointed != ivec2(0) && objectOf(nearest(place)) == pointed && inside(place) > 0.0) {
    shown = mix(shown, mix(original, vec3(1.0, 0.75, 0.3), 0.45), opacity(texture(mask, place).r));
  }
  result = vec4(shown, 1.0);
}`;

export const MATTE = [vertex('corner.y', 'spot'), matte]; // into a texture, which has the rows of the image
export const SOLID = [MATTE[0], solid];
export const GROW = [MATTE[0], grow];
export const GAUSSIAN = [MATTE[0], gaussian];
export const WITHOUT_OBJECT = [MATTE[0], withoutObject];
export const FILL_HOLES = [MATTE[0], fillHoles];
export const SILHOUETTE = [vertex('corner.y', 'crop.xy + spot * crop.zw'), silhouette]; // into a texture with the rows of the result
export const VISIBLE_BACKGROUND = [SILHOUETTE[0], visibleBackground];
export const COMPOSITE = [vertex('1.0 - corner.y', 'crop.xy + spot * crop.zw'), composite]; // onto the canvas, which begins at the bottom
