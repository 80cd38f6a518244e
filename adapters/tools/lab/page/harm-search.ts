/** Runs the search for harm in a worker. */
import type { Model } from './model.js';
import type { Search } from './rules.js';
import type { SearchReport } from './search-worker.js';
import SearchWorker from './search-worker.js?worker&inline';

export class HarmSearch implements Search {
  runs: number | null = null;
  private worker: Worker | null = null;

  constructor(
    private readonly model: Model,
    private readonly onChange: () => void,
  ) {}

  start(): void {
    this.stop();
    this.runs = 0;
    this.worker = new SearchWorker();
    this.worker.addEventListener('message', ({ data }: MessageEvent<SearchReport>) => {
      this.runs = data.runs;
      this.onChange();
      if (data.found === null) return;
      this.stop();
      this.model.openHarm(data.found, data.runs);
    });
    this.worker.postMessage(this.model.plan);
    this.onChange();
  }

  stop(): void {
    this.worker?.terminate();
    this.worker = null;
    this.runs = null;
    this.onChange();
  }
}
