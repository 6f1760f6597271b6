// The holes and the light of the open clip. The server finds them as for a download, and the compositor draws them.

import { deleteJob, finished, getResult, submitExport, whenAnswered } from './api.js';
import { LatestAnswer } from './latest_answer.js';
import { $, notice, pageText } from './page.js';

export class Analysis {
  constructor(editor) {
    this.editor = editor;
    const onAnswer = before => {
      if (before || this.holes.value || this.light.value) editor.player.redraw();
      editor.downloads.draw();
    };
    this.holes = new LatestAnswer((id, request) => this.#ask(id, request), onAnswer);
    this.light = new LatestAnswer((id, request) => this.#ask(id, request, editor.look.file(false)), onAnswer);
  }

  /** Follows the options of the download. The answer has the holes for all positions of the slider. */
  update({ fill_holes, match_light, invert, background, threshold, objects }) {
    const { job, look, preview, player: { part: [first, last] } } = this.editor, isDone = job.state === 'done';
    const frames = { first, threshold, objects, start: preview.time(first), end: last + 1 < preview.length ? preview.time(last + 1) : undefined };
    this.holes.update(job.id, isDone && fill_holes ? { ...frames, fill_holes: $('fill-holes').max / 100 } : null);
    this.light.update(job.id, isDone && match_light ? { ...frames, match_light, invert, background, file: look.fileId } : null);
  }

  /** The `holes` and the color `curves` of the frame with an index. */
  at(index) {
    const { job } = this.editor, [holes, light] = [this.holes, this.light].map(answer => job && answer.of(job.id));
    const grade = light && (light.grades.findLast(({ start }) => start <= index - light.first) ?? light.grades[0]);
    return { holes: holes?.holes[index - holes.first], curves: grade?.curves };
  }

  /** `first` is the index of the first frame. `background` is the promise of a file. */
  async #ask(id, { first, ...options }, background) {
    try {
      const send = async () => submitExport(id, { ...options, format: 'analysis', file: undefined }, await background);
      const job = await finished(await whenAnswered(send)), analysis = await getResult(job.results[0]);
      await deleteJob(job.id);
      return { first, ...analysis };
    } catch (error) {
      notice('download', `The holes and the light cannot be shown: ${pageText(error.message)}`);
      return undefined;
    }
  }
}
