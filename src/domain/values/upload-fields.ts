/** How a refusal tells its receiver to upload a value. */

/** The field that a refusal names if the sender must upload its values again. */
export const UPLOAD_FIELD = 'upload';

/** The fields that a refusal names if an agent should upload its saved values, or its result. */
export const VALUE_UPLOAD_FIELD = 'valueUpload';
export const RESULT_UPLOAD_FIELD = 'resultUpload';
