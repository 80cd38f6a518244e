/** The state of the page: a plan, its run, and the moment that is shown. */
import { errorMessage } from '../../../errors.js';
import type { Place } from '../link.js';
import { incidentAround, isBusy, isIncident } from '../incident.js';
import { linkTo, placeOf } from '../link.js';
import type { Run, SentMessage } from '../run/history.js';
import type { Operation, Plan, Step } from '../run/plan.js';
import { limits, planFault, withoutInvalidSteps, withSteps } from '../run/plan.js';
import { run } from '../run/run.js';
import type { RecordedFiles } from '../excerpt.js';
import { isRecording, textOfMessage } from '../../../trace/internal.js';
import type { MessageChange } from '../../../trace/internal.js';
import { Player, timeText } from '../../../node/views/internal.js';
import { recordedRun } from '../recording.js';
import { scenes } from '../scenes.js';

/** How long a run goes on after the last thing that a user does. */
const consequencesMs = 700;

export class Model extends Player {
  run: Run;
  readonly begin = 0;
  scene: number;
  /** The run before the last change, to show what is different. */
  before: Run | null = null;
  /** The step that is being edited. */
  selected: Step | null = null;
  /** Set while a pill is dragged: all its places are one change. */
  isDragging = false;
  /** What the nodes of a real cluster have recorded. Empty for a simulated run, and for traces. */
  recordings: readonly string[] = [];
  /** The files that `recordings` are an excerpt of. */
  files: RecordedFiles | null = null;
  private incident = '#';
  /** A sentence for the user, such as "Copied". */
  notice = '';

  constructor(link: string, onChange: () => void) {
    super(onChange);
    const place = placeOf(link) ?? placeOfScene(1);
    if (link.length > 1 && placeOf(link) === null && !isIncident(link)) {
      this.notice =
        'This link has no run that this page can read. Here is the first scene instead.';
    }
    this.run = run(place.plan);
    this.at = place.at;
    this.scene = place.scene;
    this.isStoryShort = place.scene === 0;
  }

  get end(): number {
    return this.plan.until;
  }

  get plan(): Plan {
    return this.run.plan;
  }

  /** The fragment of the address. Only `#` for traces, and for recordings of a busy cluster. */
  get link(): string {
    return this.run.recordedAt === null ? linkTo(this) : this.incident;
  }

  open({ plan, at, scene }: Place): void {
    this.show(run(plan), at, scene);
  }

  /** Scene 0: the run is not of the course. */
  show(run: Run, at = 0, scene = 0, recordings: readonly string[] = []): void {
    this.run = run;
    this.recordings = recordings;
    this.at = at;
    this.scene = scene;
    this.before = this.selected = null;
    this.spanMs = Infinity;
    this.isPlaying = false;
    this.isStoryShort = scene === 0 && run.recordedAt === null;
    this.notice = '';
    this.incident = '#';
    if (run.recordedAt === null) this.files = null;
    this.onChange();
  }

  /** Shows the time around one of the moments of the files. Throws a RangeError. */
  openFiles(files: RecordedFiles, moment?: number): void {
    this.openRecordings(files.excerpt(moment));
    this.files = files;
    void this.packIncident();
  }

  private async packIncident(): Promise<void> {
    const { run, recordings } = this;
    // For a busy cluster this takes seconds, so it waits for "Copy link".
    if (recordings.length === 0 || isBusy(run)) return;
    const incident = await incidentAround(this).catch((error: unknown) =>
      this.tell(`This moment can’t be shared. ${errorMessage(error)}`),
    );
    if (incident === undefined || this.run !== run) return;
    this.incident = `#${incident}`;
    this.onChange();
  }

  /** Opens recordings at the first violation, or else at the last election. Throws a RangeError. */
  openRecordings(texts: readonly string[], link = '#'): void {
    const run = recordedRun(texts);
    const marked = (mark: string) => run.events.filter((event) => event.mark === mark);
    const { at = 0 } = marked('violation')[0] ?? marked('leader').at(-1) ?? {};
    this.show(run, at, 0, texts.some(isRecording) ? texts : []);
    [this.incident, this.files] = [link, null];
    const [difference] = marked('differs');
    if (difference !== undefined) {
      this.notice = `At ${timeText(run, difference.at)} UTC, ${difference.text}`;
    }
  }

  /** Opens a scene of the course, from 1. */
  openScene(number: number): void {
    this.open(placeOfScene(number));
  }

  /** Opens a run that breaks, at the moment when it does. */
  openHarm(plan: Plan, runs: number): void {
    this.open({ plan, at: 0, scene: 0 });
    this.notice = `Found in run ${runs}, and shortened: ${this.run.violations[0]}`;
    this.moveTo(this.run.events.find(({ mark }) => mark === 'violation')?.at ?? 0);
  }

  tell(notice: string): void {
    this.notice = notice;
    this.onChange();
  }

  /** Plays on. At the end it stops. */
  advance(ms: number): void {
    this.at = Math.min(this.end, this.at + ms);
    this.isPlaying = this.at < this.end;
    this.onChange();
  }

  /** Replaces the plan, and remembers the run before. */
  change(plan: Plan): void {
    if (this.run.recordedAt !== null) {
      const changeable = this.recordings.length > 0 ? 'only its messages' : 'nothing';
      this.tell(`This has happened on a real cluster. You can change ${changeable}.`);
      return;
    }
    if (!this.isDragging || this.before === null) this.before = this.run;
    this.at = Math.min(this.at, plan.until);
    this.run = run(plan);
    this.isStoryShort = true;
    this.notice = '';
    this.onChange();
  }

  /** Shows what a real cluster would have done if this message had arrived, or had been lost. */
  changeMessage({ from, to, sentAt, isLost, message }: SentMessage): void {
    if (message === undefined || message.type === 'snapshot') return;
    const { run, at, spanMs } = this;
    const change: MessageChange = {
      change: isLost ? 'arrives' : 'lost',
      from,
      to,
      message: textOfMessage(message),
      at: (run.recordedAt ?? 0) + sentAt,
    };
    const recordings = [...this.recordings, JSON.stringify(change)];
    this.show(recordedRun(recordings, run), at, 0, recordings);
    [this.before, this.spanMs] = [run, spanMs];
    void this.packIncident();
  }

  /** Does something at the moment that is shown. */
  add(operation: Operation): void {
    const { plan } = this;
    this.at = Math.ceil(this.at);
    const step = { at: this.at, ...operation };
    const until = Math.min(limits.untilMs, Math.max(plan.until, step.at + consequencesMs));
    const next = withSteps({ ...plan, until }, [...plan.steps, step]);
    const fault = planFault(next);
    if (fault !== null) return this.tell(`This step is not possible: ${fault}.`);
    this.selected = null;
    this.change(next);
  }

  /** Moves or changes a step. Null removes it, and the steps of a node that it has added. */
  replace(step: Step, next: Step | null): void {
    const steps = this.plan.steps.flatMap((each) => (each !== step ? [each] : (next ?? [])));
    this.selected = next;
    const plan = withSteps(this.plan, steps);
    this.change(next === null ? withoutInvalidSteps(plan) : plan);
  }

  /** Changes the number of initial nodes, or the end. */
  resize(size: Partial<Pick<Plan, 'nodes' | 'until'>>): void {
    this.selected = null;
    this.change(withoutInvalidSteps({ ...this.plan, ...size }));
  }

  select(step: Step): void {
    this.selected = step;
    this.onChange();
  }

  /** Starts or pauses. At the end it starts again. */
  override play(): void {
    if (!this.isPlaying && this.at >= this.plan.until) this.at = 0;
    super.play();
  }

  /** Shows no differences any more. */
  hideDifferences(): void {
    this.before = null;
    this.onChange();
  }

  undo(): void {
    const { at, scene, before, recordings } = this;
    if (before !== null) this.show(before, at, scene, recordings.slice(0, -1));
    void this.packIncident();
  }
}

function placeOfScene(number: number): Place {
  const scene = scenes[number - 1];
  if (scene === undefined) throw new RangeError(`there is no scene ${number}`);
  return { plan: scene.plan, at: scene.at, scene: number };
}
