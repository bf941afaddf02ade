foreach folder : folders
  subdir(folder)
endforeach
