/** What the server and the page both use. Of `model/`, the page imports only types. */
export const columns = ['To do', 'Doing', 'Done'] as const;
export const commentsPerPage = 5;

export type Column = (typeof columns)[number];

export interface CardView {
  id: string;
  title: string;
  column: Column;
  tags: string[];
}
