/** The brake of an app: it holds and resumes the background work, and cancels that of one name. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import { firstValueFrom } from 'rxjs';
import type { PendingWork } from '../../../../replica/node-status.js';
import type { Model } from '../model.js';
import type { Requests } from '../requests.js';
import type { Pager } from './pager.js';
import { countText, failureText } from './parts.js';

interface Message {
  readonly text: string;
  readonly isFailure?: boolean;
}

export class Brake {
  /** The two are apart, because an operator may press Hold while the page cancels. */
  private holdMessage: Message = { text: '' };
  private cancelMessage: Message = { text: '' };
  private isCancelling = false;

  constructor(
    private readonly requests: Requests,
    private readonly model: Model,
    private readonly pager: Pager,
  ) {}

  get holdButton(): TemplateResult | null {
    if (!this.isAllowed || this.model.isHeld) return null;
    return html`<button
      class="alarm"
      title="Begin no further timer, task or cron"
      @click=${() => this.switchTo('hold')}
    >
      Hold
    </button>`;
  }

  /** The banner of a hold, and the results of the buttons. */
  get template(): TemplateResult {
    const resume = html`<button @click=${() => this.switchTo('resume')}>Resume</button>`;
    const banner = html`<div class="held" role="group" aria-label="Hold">
      <p>
        <b class="alarm">On hold.</b> No timer, task or cron begins. Commands and queries go on.
      </p>
      ${this.isAllowed ? resume : nothing}
    </div>`;
    const messages = [this.holdMessage, this.cancelMessage].map(
      ({ text, isFailure }) =>
        html`<p role="status" class="brake-result ${isFailure ? 'alarm' : ''}">${text}</p>`,
    );
    return html`${this.model.isHeld ? banner : nothing} ${messages}`;
  }

  cancelButton(work: PendingWork): TemplateResult | null {
    if (!this.isAllowed) return null;
    return html`<button
      class="last alarm"
      ?disabled=${this.isCancelling}
      @click=${() => void this.cancelAll(work)}
    >
      Cancel all ${countText(work.count)}
    </button>`;
  }

  private get isAllowed(): boolean {
    return this.pager.sheet?.isAdmin === true;
  }

  private switchTo(type: 'hold' | 'resume'): void {
    if (type === 'resume' && !confirm('Resume? All work that is due begins at once.')) return;
    this.holdMessage = { text: '' };
    if (!this.isCancelling) this.cancelMessage = { text: '' };
    this.requests.askApp({ type }).subscribe((outcome) => {
      if (outcome.outcome !== 'done') {
        const start = outcome.outcome === 'refused' ? `Can't ${type}: ` : '';
        this.holdMessage = { text: start + failureText(outcome), isFailure: true };
      }
      this.pager.refresh();
    });
  }

  /**
   * Sends one batch at a time, so that other commands get their turn. If the page is closed, the
   * remaining timers stay.
   */
  private async cancelAll({ name, count }: PendingWork): Promise<void> {
    const total = countText(count);
    const question = `Cancel all ${total} pending or failed timers and tasks named ${name}?`;
    if (this.isCancelling || !confirm(`${question} They will not run again.`)) return;
    this.isCancelling = true;
    let [done, crons] = [0, 0];
    let after: string | undefined;
    do {
      const progress = `Cancelling ${name}: ${countText(done)} of ${total}.`;
      this.cancelMessage = { text: `${progress} Keep this page open.` };
      const outcome = await firstValueFrom(
        this.requests.askApp({ type: 'cancelAll', name, after }),
      );
      done += outcome.cancelled?.count ?? 0;
      crons += outcome.cancelled?.crons ?? 0;
      after = outcome.cancelled?.next;
      const stopped = `Cancelling ${name} stopped after ${countText(done)} of ${total}`;
      this.cancelMessage = outcome.cancelled
        ? { text: resultText(name, done, crons) }
        : { text: `${stopped}. ${failureText(outcome)}`, isFailure: true };
    } while (after !== undefined);
    this.isCancelling = false;
    this.pager.refresh();
  }
}

function resultText(name: string, count: number, crons: number): string {
  const text = `Cancelled ${countText(count)} of ${name}.`;
  return crons === 0
    ? text
    : `${text} Its crons (${countText(crons)}) stay: cancel each by its key.`;
}
