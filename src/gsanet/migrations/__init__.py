"""Converts the stored files of earlier releases while they are loaded. No other package knows an old format.

=========  ==========  ============================================================================================
revision   version     first release that stored
=========  ==========  ============================================================================================
f62eafd    0.1.0       summaries with options only; ``last.pt`` in format 1; two ONNX files for each size
6fc2cfd    0.2.0.dev0  one ONNX file for all sizes
ed6623d    0.2.0.dev0  summaries with the user's request; ``last.pt`` in format 2; a tracker without a memory
bc546ce0   0.2.0.dev0  summaries with hashes of the masks; a tracker whose encoder is a file of its own
2815c0c9   0.2.0.dev0  mattes; a tracker with a file for clicks
9f2fe005   0.2.0.dev0  jobs of the server, whose masks have their opacity as alpha
235186f8   0.2.0.dev0  summaries with edits; folders of jobs with the file ``keep``; a tracker file for subjects
4d278477   0.3.0       summaries with a backdrop and a crop for each frame; jobs with shots and areas
ec5dfeec   0.4.0       the folder of the app, whose jobs stay until the user deletes them
c9621f02   0.5.0       the journal of a stopped run; the projects of the app
0388be68   0.6.0       journals of single files and of corrections; projects with marks
3eb7ed02   0.7.0       jobs with a stopped correction; the GSA-Net of the model ``free``
65e2c66a   0.8.0       models as folders; journals with a format number
=========  ==========  ============================================================================================

Each module converts one kind of file. It works on plain values, and never imports the code that uses them.
"""
